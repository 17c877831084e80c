/// A day of the proleptic Gregorian calendar, and its conversion to and from days since 1970.
///
/// Both conversions count years from March, so that a leap day is the last day of its year. The calendar repeats itself
/// after an era of 400 years.
package struct CivilDate: Equatable, Sendable {
    private static let daysPerEra = 146_097
    /// The days from 1 March of the year 0 to 1 January 1970.
    private static let daysBefore1970 = 719_468

    package let year: Int
    package let month: Int
    package let day: Int

    /// Works for any year, also before the year 1.
    package init(daysSince1970 days: Int) {
        let sinceYear0 = days + Self.daysBefore1970
        let era = (sinceYear0 >= 0 ? sinceYear0 : sinceYear0 - Self.daysPerEra + 1) / Self.daysPerEra
        let dayOfEra = sinceYear0 - era * Self.daysPerEra
        let leapDays = dayOfEra / 1_460 - dayOfEra / 36_524 + dayOfEra / 146_096
        let yearOfEra = (dayOfEra - leapDays) / 365
        let dayOfYear = dayOfEra - Self.days(beforeYear: yearOfEra)
        let monthSinceMarch = (5 * dayOfYear + 2) / 153
        year = era * 400 + yearOfEra + monthSinceMarch / 10
        month = (monthSinceMarch + 2) % 12 + 1
        day = dayOfYear - Self.days(beforeMonth: monthSinceMarch) + 1
    }

    /// Nil if there is no such day, or if it is before the year 1.
    package static func daysSince1970(year: Int, month: Int, day: Int) -> Int? {
        guard year >= 1, 1...12 ~= month, day >= 1 else { return nil }
        func start(of month: Int) -> Int {
            days(beforeYear: month > 2 ? year : year - 1) + days(beforeMonth: (month + 9) % 12) - daysBefore1970
        }
        let result = start(of: month) + day - 1
        return day <= 28 || result < start(of: month + 1) ? result : nil
    }

    private static func days(beforeYear year: Int) -> Int {
        let leapDays = year / 4 - year / 100 + year / 400
        return 365 * year + leapDays
    }

    private static func days(beforeMonth monthSinceMarch: Int) -> Int { (153 * monthSinceMarch + 2) / 5 }
}
