public import Coordinator

/// The services of one node, as its routes call them.
public struct LedgerServices: Sendable {
    public let coordinator: Coordinator
    public let entrance: PaymentEntrance
    public let alerts: AlertService
    public let access: AccessService
    public let backtests: BacktestService
    public let suggestions: SuggestionService

    /// The parameters are the services that a node starts and stops, or sets up.
    package init(
        _ coordinator: Coordinator, entrance: PaymentEntrance, access: AccessService, backtests: BacktestService,
        suggestions: SuggestionService
    ) {
        self.coordinator = coordinator
        self.entrance = entrance
        self.access = access
        self.backtests = backtests
        self.suggestions = suggestions
        alerts = AlertService(coordinator)
    }

    public var cases: CaseService { CaseService(coordinator) }
    public var payments: PaymentService { coordinator.payments }
    public var labels: LabelService { coordinator.labels }
    public var imports: ImportService { coordinator.imports }
    public var reports: ReportService { coordinator.reports }
    public var exports: ExportService { coordinator.exports }
    public var audit: AuditService { coordinator.audit }
    public var rules: RuleService { coordinator.rules }
    public var counters: CounterService { coordinator.counters }
    public var lists: ListService { coordinator.lists }
    public var allowances: AllowanceService { coordinator.allowances }
    public var models: ModelService { coordinator.models }
    public var registry: RegistryService { coordinator.registry }
    public var deliveries: DeliveryService { coordinator.deliveries }
    public var kafka: KafkaService { coordinator.kafka }
    public var backups: BackupService { coordinator.backups }
    public var keys: KeyService { coordinator.keys }
    public var privacy: PrivacyService { coordinator.privacy }
}
