import Backup
import Basics
import Gateway
import Kafka
import KafkaIngest
import PeerTransport
import Postgres
import Raft

/// Where a node uses certificates, and how each user takes new ones.
extension CertificateWatcher {
    /// All but the gateway's, which is made later. A node that waits for its peers may need new certificates to reach
    /// them.
    func watch(_ configuration: NodeConfiguration, peers: BootClaimDriver) async {
        let tls = configuration.tls
        var peer = CertificatePaths(
            "peer", certificate: tls.certificatePath, key: tls.privateKeyPath, authority: tls.authorityPath)
        peer.needsEveryAuthority = true
        let transport = configuration.transport(as: configuration.nodeID, knowing: .none)
        await watch(peer) { try await peers.use(PeerTransport.context(transport)) }

        if let connection = configuration.kafka?.connection, let tls = connection.security.tls {
            let kafka = CertificatePaths(
                "kafka", certificate: tls.certificateFile, key: tls.keyFile, authority: tls.authorityFile)
            await watch(kafka) { try await onOwnThread("kafka-renew") { try connection.renewClients() } }
        }

        // libpq and `HTTPSClient` look at the files themselves, for each new connection.
        let postgres = PostgresConfiguration(connectionString: configuration.postgres, applicationName: "")
            .certificatePaths
        await watch(CertificatePaths("postgres", certificate: postgres.own, authority: postgres.authority))
        await watch(CertificatePaths("webhook", authority: configuration.deliveries.authorityPath))
        await watch(CertificatePaths("provider", authority: configuration.tokens.provider?.authorityPath))
        await watch(CertificatePaths("s3", authority: configuration.backup?.s3.authorityPath))
    }

    func watch(_ gateway: Gateway, _ settings: NodeConfiguration.Gateway) async {
        let paths = CertificatePaths("gateway", certificate: settings.certificatePath, key: settings.privateKeyPath)
        await watch(paths) { try gateway.reloadCertificate() }
    }
}
