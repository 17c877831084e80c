import Foundation

/// Lines over periods that are counted from 1, as SVG.
struct LineChart {
    struct Line {
        let name: String
        let values: [Double?]
    }

    let title: String
    let lines: [Line]

    private static let colours = ["#3c8dbc", "#c0392b", "#2e8b57"]
    private static let height = 240

    /// One below the other.
    static func svg(_ charts: [LineChart]) -> String {
        var parts = [
            #"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 \#(height * charts.count)" font-family="sans-serif" font-size="12">"#,
            #"<rect width="100%" height="100%" fill="white"/>"#,
        ]
        for (index, chart) in charts.enumerated() {
            parts += [#"<g transform="translate(60 \#(height * index))">"#] + chart.elements + ["</g>"]
        }
        return (parts + ["</svg>\n"]).joined(separator: "\n")
    }

    private var elements: [String] {
        let periods = lines[0].values.count
        let largest = max(lines.flatMap(\.values).compactMap(\.self).max() ?? 0, 5)
        let magnitude = pow(10, log10(largest / 5).rounded(.down))
        let step = magnitude * (largest / 5 / magnitude).rounded(.up)
        func x(_ period: Int) -> Int { (640 * period + 320) / periods }
        func y(_ value: Double) -> Int { 190 - Int((30 * value / step).rounded()) }

        var elements = [#"<text y="22" font-size="14">\#(title)</text>"#]
        for value in (0...5).map({ Double($0) * step }) {
            elements.append(#"<path d="M0 \#(y(value))h640" stroke="gainsboro"/>"#)
            elements.append(#"<text x="-6" y="\#(y(value) + 4)" text-anchor="end">\#(Int(value))</text>"#)
        }
        for period in stride(from: 0, to: periods, by: 1 + periods / 25) {
            elements.append(#"<text x="\#(x(period))" y="206" text-anchor="middle">\#(period + 1)</text>"#)
        }
        for (index, line) in lines.enumerated() {
            let pen = #"fill="none" stroke="\#(Self.colours[index])" stroke-width="2""#
            let points = line.values.enumerated().compactMap { period, value in value.map { "\(x(period)),\(y($0))" } }
            elements.append(#"<polyline points="\#(points.joined(separator: " "))" \#(pen)/>"#)
            elements.append(#"<path d="M\#(160 * index) 222h14" \#(pen)/>"#)
            elements.append(#"<text x="\#(160 * index + 19)" y="226">\#(line.name)</text>"#)
        }
        return elements
    }
}
