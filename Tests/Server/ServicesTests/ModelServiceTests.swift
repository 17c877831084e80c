import Coordinator
import Detection
import ModelFixture
import NodeFixture
import Services
import Testing

@Suite(.timeLimit(.minutes(5))) struct `A model that is pushed` {
    @Test func `is refused if no answer could show its time`() async throws {
        let node = try SoloNode.leading()
        defer { node.stop() }
        let artifact = ModelFixture.model(seed: 1, createdAt: .max).encode()
        let error = await #expect(throws: BackendError.self) {
            try await node.coordinator.registry.change(.pushModel(artifact), author: "ada")
        }
        #expect("\(String(describing: error))".contains("after 9999"))
    }
}
