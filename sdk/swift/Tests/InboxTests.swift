import XCTest

@testable import Starling

final class InboxTests: XCTestCase {
    private let cluster = FakeCluster()

    private func entry(_ seq: Int, _ room: String, _ text: String, version: Int = 0, stale: Bool = false) -> Wire.Event {
        let entry = Wire.Conversation(room: room, last: Wire.Glimpse(seq: 1, text: text), version: version, stale: stale)
        return Wire.Event(seq: seq, kind: .news, detail: Wire.Detail(conversation: entry))
    }

    func testListTakesUpdatesAndEventsOnlyFromANodeWithoutLiveLists() async throws {
        let (client, node) = try await cluster.connect()
        let list = client.inbox.observe()
        let requests = try await eventually(node.requests) { ($0.last?.body as? Wire.History)?.derived == true }
        let entries = [entry(1, "a", "paged", version: 11), entry(2, "b", "left", version: 21)]
        node.push(Wire.Page(events: entries, headSeq: 2, epoch: 1), try XCTUnwrap(requests.last).id)
        let follow = try await node.take(Wire.Follow.self, Wire.Followed(recovered: true, list: true)).id
        node.push(Wire.ListUpdate(follow: follow, events: [entry(1, "a", "live", version: 12)], removed: [21]))
        node.push(Wire.ListUpdate(follow: follow, events: [entry(1, "a", "", version: 13, stale: true)]))
        expect(try await eventually(list) { $0.first?.stale == true }.map { $0.last?.text }, ["live"])
        node.push(Wire.Events(follow: follow, events: [entry(3, "a", "outdated")]))

        node.end("")
        let older = try await cluster.nextNode()
        let again = try await older.take(Wire.Follow.self, Wire.Followed(recovered: true))
        expect(again.body.list?.known, [13])
        older.push(Wire.Events(follow: again.id, events: [entry(4, "a", "stored")]))
        try await eventually(list) { $0.first?.last?.text == "stored" }
    }

    func testReadReceiptsThatExceedAFrameComeInPages() async throws {
        let (client, node) = try await cluster.connect()
        let readers = Task { try await client.room("team").readers() }
        try await node.take(Wire.Query.self, Wire.Error(code: "too_large"))
        for (after, users) in [("", 1...250), ("u250", 251...260)] {
            let json = try JSONEncoder().encode(users.map { ["user": "u\($0)"] })
            expect(try await node.take(Wire.Query.self, Wire.Answer(json: .init(json))).body.args, ["team", "250", after])
        }
        expect(try await readers.value.count, 260)
    }
}
