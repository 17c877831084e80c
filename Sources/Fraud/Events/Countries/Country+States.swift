/// Some codes of countries are also those of a state of the USA or Australia, or of a province of Canada. The place before
/// the code then decides.
extension Country {
    /// Whether the country is meant after this part of a location.
    static func isMeant(_ tag: CountryTag, after place: some Collection<UInt8>, byName: Bool = false) -> Bool {
        guard let (places, areInCountry) = places[tag], byName || tag != georgia else { return true }
        // The state has come already: "Toronto, ON, CA".
        if place.count == 2, isCapital(place), !["LA", "SF"].contains(String(decoding: place, as: UTF8.self)) {
            return true
        }
        // What `replay` and `import` write for a row that has only a country.
        if place.elementsEqual("unknown".utf8) { return true }
        return place.isEmpty || places.contains(hash(place)) == areInCountry
    }

    /// Whether the location names this country in some reading.
    package static func mayBe(_ tag: CountryTag, at location: String) -> Bool {
        meant(by: end(of: location)) == tag || ofLocation(location) == tag
    }

    private static func end(of location: String) -> ArraySlice<UInt8> {
        var part = ArraySlice(location.utf8)
        if let comma = part.lastIndex(of: UInt8(ascii: ",")) { part = part[(comma + 1)...] }
        while part.first == 0x20 { part.removeFirst() }
        while part.last == 0x20 { part.removeLast() }
        return part
    }

    private static func hash(_ name: some Sequence<UInt8>) -> UInt64 {
        RuleNames.fingerprint(name.lazy.map { $0 | 0x20 })
    }

    private static let places = Dictionary(
        uniqueKeysWithValues: [(inCountries, true), (inSmallStates, false)].flatMap { table, areInCountry in
            table.split(separator: "; ").map { entry in
                let names = entry.dropFirst(3).split(separator: "/")
                return (CountryTag(entry.prefix(2))!, (Set(names.map { hash($0.utf8) }), areInCountry))
            }
        })

    /// These codes are the country only after one of its large cities.
    private static let inCountries = """
        AL Tirana/Durrës/Durres; AR Buenos Aires/Córdoba/Cordoba/Rosario/Mendoza/La Plata; AZ Baku/Ganja; CA \
        Toronto/Montreal/Montréal/Vancouver/Calgary/Edmonton/Ottawa/Winnipeg/Quebec/Québec/Quebec \
        City/Halifax/Mississauga/Brampton/Hamilton/Surrey/Laval/Victoria/Saskatoon/Regina/Kitchener/Alberta/British \
        Columbia; CO Bogotá/Bogota/Medellín/Medellin/Cali/Barranquilla/Cartagena; GA Libreville; GE \
        Tbilisi/Batumi/Kutaisi; ID Jakarta/Surabaya/Bandung/Medan/Semarang/Denpasar/Bali/Yogyakarta; IL Tel Aviv/Tel \
        Aviv-Yafo/Jerusalem/Haifa/Beersheba/Netanya/Herzliya/Eilat; IN Mumbai/Delhi/New \
        Delhi/Bengaluru/Bangalore/Hyderabad/Chennai/Kolkata/Pune/Ahmedabad/Jaipur/Surat/Lucknow/Gurugram/Noida/Kochi; KY \
        George Town; LA Vientiane/Luang Prabang; MA Casablanca/Rabat/Marrakesh/Marrakech/Fez/Tangier/Agadir; MD \
        Chișinău/Chisinau; ME Podgorica/Budva/Kotor; MN Ulaanbaatar; MO Macao/Macau; MS Brades; MT \
        Valletta/Sliema/Birkirkara; NC Nouméa/Noumea; NE Niamey; PA Panama City/Panamá/Colón; SC Victoria; SD \
        Khartoum/Omdurman/Port Sudan; TN Tunis/Sfax/Sousse; VA Vatican City
        """

    /// These are the country except after a town of the state.
    private static let inSmallStates = """
        DE Wilmington/Dover/Newark/Middletown/Bear/Glasgow/Hockessin/Smyrna/Milford/Claymont/Seaford/Georgetown/New \
        Castle/Millsboro/Laurel/Harrington/Camden/Clayton/Lewes/Milton/Selbyville/Rehoboth Beach/Bethany Beach/Delaware \
        City; NL St. John's/St John's/Mount Pearl/Corner Brook/Gander; NU Iqaluit; PE Charlottetown/Summerside; SA \
        Adelaide/Mount Gambier/Whyalla; SK Saskatoon/Regina/Prince Albert/Moose Jaw; YT Whitehorse/Dawson City
        """
}
