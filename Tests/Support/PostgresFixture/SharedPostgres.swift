import Synchronization

/// One server for all tests that leave it alone; each makes a database of its own in it.
public enum SharedPostgres {
    private static let instance = Mutex<PostgresInstance?>(nil)

    public static func get() throws -> PostgresInstance {
        try instance.withLock { instance in
            if let instance { return instance }
            // Autovacuum would visit the databases of all tests that have ended, again and again.
            let made = try PostgresInstance(settings: ["autovacuum = off"])
            instance = made
            return made
        }
    }
}
