/// What a file is, by its first bytes.
enum FileSignature: String {
    case text, gzip, xz, bzip2, zstd, zip, tar, parquet

    /// Throws for a known format that can't be read.
    init(_ head: [UInt8], path: String) throws(TableError) {
        /// Each character of a mark is one byte.
        func has(_ marks: String..., at offset: Int = 0) -> Bool {
            marks.contains { head.dropFirst(offset).starts(with: $0.unicodeScalars.map { UInt8($0.value) }) }
        }
        func refusal(_ reason: String) -> TableError { TableError(reason, in: path) }
        // A header may begin with the letters of a mark.
        let isBinary = head.contains { $0 < 0x09 || $0 == 0x15 }
        if has("\u{1F}\u{8B}") {
            self = .gzip
        } else if has("\u{FD}7zXZ") {
            self = .xz
        } else if has("BZh"), has("1AY&SY", "\u{17}rE8P", at: 4) {
            self = .bzip2
        } else if has("(\u{B5}/\u{FD}") || (has("*M\u{18}", at: 1) && head[0] & 0xF0 == 0x50) {
            self = .zstd
        } else if has("PK\u{3}\u{4}", "PK\u{5}\u{6}", "PK\u{7}\u{8}") {
            self = .zip
        } else if isBinary, has("PAR1") || has("PARE") {
            self = .parquet
        } else if has("ustar\0", "ustar  \0", at: 257) {
            self = .tar
        } else if has("\u{D0}\u{CF}\u{11}\u{E0}") {
            throw refusal(
                "this is an old .xls workbook or an encrypted one; save it as .xlsx or CSV without a password")
        } else if has("%PDF-") {
            throw refusal("this is a PDF document; export the table as CSV or .xlsx")
        } else if isBinary, has("ARROW1", "FEA1", "\u{FF}\u{FF}\u{FF}\u{FF}") {
            throw refusal("this is an Arrow or Feather file; save the table as Parquet or CSV")
        } else if isBinary, has("Obj\u{1}", "ORC", "SQLite format 3", "PGDMP") {
            throw refusal("this is an Avro, ORC or database file; export the table as Parquet or CSV")
        } else if has("7z\u{BC}\u{AF}", "Rar!\u{1A}", "\u{4}\"M\u{18}", "\u{1F}\u{9D}") {
            throw refusal("the file is packed with 7-Zip, RAR, LZ4 or compress; unpack it")
        } else if has("-----BEGIN PGP MESSAGE", "-----BEGIN AGE", "age-encryption.org/", "Salted__")
            || (isBinary && has("PARE", "\u{8C}\r\u{4}", "\u{85}\u{1}", "\u{85}\u{2}", "\u{84}^\u{3}"))
        {
            throw refusal("the file is encrypted; decrypt it")
        } else {
            self = .text
        }
    }
}
