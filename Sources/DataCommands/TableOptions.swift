public import ArgumentParser
import ClientCommands
package import Tables
import Training

extension DateOrder: ExpressibleByArgument {}
extension DecimalMark: ExpressibleByArgument {}

/// How the files of payments that a command reads are written.
package struct TableOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "In dates like 03/04/2026: day-first or month-first. Default: as other dates of the file show.",
            valueName: "order"))
    var dateFormat: DateOrder?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "In numbers like 1.234: point or comma. Default: as other numbers of the file show.", valueName: "mark"))
    var decimal: DecimalMark?

    @Option(name: .long, help: ArgumentHelp("The currency of rows without one, ISO 4217.", valueName: "code"))
    var currency = "EUR"

    @Option(
        name: .long,
        help: ArgumentHelp(
            "When data begins that has no dates but counts hours, days or seconds.", valueName: "day"))
    var firstDay = "2018-01-01"

    package init() {}

    package func validate() throws {
        guard currency.count == 3, currency.allSatisfy({ $0.isASCII && $0.isUppercase }) else {
            throw ValidationError("--currency must be three capital letters, such as EUR.")
        }
        guard CalendarDay(firstDay) != nil else { throw ValidationError("--first-day must be a day like 2018-01-01.") }
    }

    package var forms: CellForms { CellForms(dateOrder: dateFormat, decimalMark: decimal) }

    package var payments: PaymentTable.Options {
        var options = PaymentTable.Options()
        options.forms = forms
        options.currency = currency
        options.notice = { StandardError.line($0) }
        options.firstMicroseconds = CalendarDay(firstDay)?.startMicroseconds ?? options.firstMicroseconds
        return options
    }
}
