import Foundation
import Starling

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// The adapter of sdk/conformance: it turns JSON lines into calls of the SDK's public API. .ci/in-swift makes the
/// driver's CA trusted.
@main
actor Adapter {
    private var clients: [String: StarlingClient] = [:]
    private var caches: [String: MessageCache] = [:]
    private var subscriptions: [[String]: Subscription] = [:]
    private var writers: [[String]: [Int: StreamWriter]] = [:]
    private var roomObservers: [[String]: Task<Void, Never>] = [:]
    private var cachedRooms: [[String]: CachedRoom] = [:]

    static func main() {
        let adapter = Adapter()
        while let line = readLine() {
            let request = Request(fields: JSON(parsing: line) ?? .null)
            Task.detached {
                do { request.reply("result", try await adapter.handle(request)) } catch { request.reply("error", json(error)) }
            }
        }
    }

    private func handle(_ r: Request) async throws -> JSON {
        if ["connect", "open"].contains(r.text("do")) { return try await connect(r) }
        let client = try required(clients[r.user], "client")
        let room = client.room(r.text("in"))
        if let outgoing = try await send(r, client, room) { return ["seq": .int(try await outgoing.ack().seq)] }
        if let result = try await read(r, client, room) { return result }
        if let result = try await control(r, client, room) { return result }
        return try await useCache(r, required(caches[r.user], "cache for \(r.text("do"))"))
    }

    private func connect(_ r: Request) async throws -> JSON {
        let tokenURL = try required(URL(string: r.text("tokenUrl")), "tokenUrl")
        let storage = FileStorage(directory: URL(fileURLWithPath: r.text("storage")))
        var options = ClientOptions(servers: r.texts("servers"), storage: r.has("storage") ? storage : nil, device: r.text("device")) {
            let request = URLRequest(url: tokenURL, cachePolicy: .reloadIgnoringLocalCacheData)
            let (body, response) = try await URLSessionTransport.shared.send(request)
            guard response.statusCode == 200 else { throw AdapterError(reason: "status \(response.statusCode)") }
            return String(decoding: body, as: UTF8.self)
        }
        options.nearest = r.flag("nearest")
        if r.text("do") == "connect" {
            clients[r.user] = try await StarlingClient.connect(options)
        } else {
            let client = try await StarlingClient.open(options, app: r.text("app"), user: r.user)
            let limits = CacheOptions(cluster: "conformance", maxRooms: r.number("maxRooms"), maxMessages: r.number("maxMessages"))
            clients[r.user] = client
            caches[r.user] = try await MessageCache.open(client, storage: storage, options: limits)
        }
        return [:]
    }

    private func send(_ r: Request, _ client: StarlingClient, _ room: Room) async throws -> Outgoing? {
        let (content, subject, key) = (r.text("content"), r.text("subject"), r.text("key"))
        let (target, thread) = (r.number("target"), r.number("thread"))
        switch r.text("do") {
        case "create": return room.create(Access(name: r.text("access")))
        case "send" where r.flag("alsoInRoom"):
            return client.threads.replyAlsoInRoom(room: room.id, reply: Draft(content: content, thread: thread))
        case "send": return room.send(content, replyTo: r.number("replyTo"), thread: thread, mentions: r.texts("mentions"))
        case "edit": return room.edit(target, content: content)
        case "delete": return room.delete(target)
        case "react": return room.react(target, reaction: key)
        case "unreact": return room.unreact(target, reaction: key)
        case "join": return room.join()
        case "leave": return room.leave()
        case "invite": return room.invite(subject)
        case "kick": return room.kick(subject)
        case "ban": return room.ban(subject)
        case "setRole": return room.setRole(subject, role: Role(name: r.text("role")))
        case "followThread": return client.threads.follow(room: room.id, root: thread)
        case "unfollowThread": return client.threads.unfollow(room: room.id, root: thread)
        case "markThreadRead": return client.threads.markRead(room: room.id, root: thread, upto: r.number("seq"))
        case "markRead": return room.markRead(try await event(r, room))
        case "setNotify": return room.setNotify(NotifyLevel(rawValue: r.text("level")))
        case "publish":
            let kind = Kind(name: r.text("kind"))
            return room.publish(Draft(kind, content: content, target: target, subject: subject, key: key, undo: r.flag("undo")))
        case "upload":
            let file = try await room.upload(Data(r.text("data").utf8), name: r.text("name"), mime: r.text("mime"))
            return room.send(content, attachments: [file])
        default: return nil
        }
    }

    private func read(_ r: Request, _ client: StarlingClient, _ room: Room) async throws -> JSON? {
        switch r.text("do") {
        case "messages":
            let page = try await room.history(
                after: r.number("after"), before: r.number("before"), oldest: r.flag("oldest"), thread: r.number("thread"),
                pinned: r.flag("pinned"), limit: r.number("limit"), linearizable: true)
            return json(page.messages)
        case "events": return json(try await room.events(after: r.number("after"), limit: r.number("limit"), linearizable: true).messages)
        case "conversations": return .array(try await client.inbox.conversations(linearizable: true).conversations.map(json))
        case "threads": return .array(try await threadPages(r, client, token: ""))
        case "search":
            return json(try await client.search.messages(r.text("query"), room: room.id, linearizable: true).hits.map { $0.message })
        case "explainSearch":
            let page = try await client.search.messages(r.text("query"), room: room.id)
            return ["excluded": json(page.excluded), "warnings": .array(page.warnings.map(json))]
        case "getProfile":
            let profile = try await client.profiles.get(r.text("user"))
            return ["user": .string(profile.user), "name": .string(profile.name)]
        case "getPushPreferences": return json(try await client.push.preferences())
        case "readStream":
            var last = JSON.null
            for try await snapshot in room.readStream(try await event(r, room)) {
                last = ["text": .string(snapshot.text), "state": .string(snapshot.state.description)]
                r.reply("item", last)
            }
            return last
        default: return nil
        }
    }

    private func control(_ r: Request, _ client: StarlingClient, _ room: Room) async throws -> JSON? {
        switch r.text("do") {
        case "suspend": client.suspend()
        case "resume": client.resume()
        case "close": client.close()
        case "state": if case .closed(let error) = client.state.value { return ["closed": .string(error.code)] }
        case "sendAll": return try await sendAll(r, client, room)
        case "subscribe": subscriptions[r.key] = try await subscribe(r, room)
        case "unsubscribe": try required(subscriptions[r.key], "subscription").close()
        case "setTyping": room.setTyping(r.flag("typing"))
        case "setPresence": client.presence.set(PresenceState(name: r.text("state")))
        case "watchPresence": watchPresence(r, client)
        case "setProfile": try await client.profiles.update(name: r.text("name"))
        case "registerPush":
            let target = PushTarget.other(r.text("address"))
            try await client.push.register(r.flag("threadBadge") ? target.withThreadBadge() : target, exclusive: r.flag("exclusive"))
        case "unregisterPush": try await client.push.unregister()
        case "setPushLevel": return json(try await client.push.setLevel(required(NotifyLevel(rawValue: r.text("level")), "level")))
        case "setQuietHours":
            let hours = QuietHours(start: r.text("begin"), end: r.text("end"), timeZone: r.text("zone"))
            return json(try await client.push.setQuietHours(r.has("zone") ? hours : nil))
        case "openStream":
            let writer = try await room.openStream()
            writers[r.key, default: [:]][writer.seq] = writer
            return ["seq": .int(writer.seq)]
        case "appendStream": try required(writers[r.key]?[r.number("seq")], "writer").append(r.text("text"))
        case "endStream": try await required(writers[r.key]?[r.number("seq")], "writer").end()
        default: return nil
        }
        return .object([:])
    }

    private func useCache(_ r: Request, _ cache: MessageCache) async throws -> JSON {
        switch r.text("do") {
        case "openRoom":
            let states = cache.room(r.text("in"))
            let first = try required(await states.first { @Sendable _ in true }, "room")
            cachedRooms[r.key] = first
            roomObservers[r.key]?.cancel()
            roomObservers[r.key] = Task { for await room in states where !Task.isCancelled { cachedRooms[r.key] = room } }
            return json(first)
        case "cachedRoom": return json(try required(cachedRooms[r.key], "room"))
        case "closeRoom": roomObservers[r.key]?.cancel()
        case "cachedConversations":
            let list = cache.conversations.value
            return ["conversations": .array(list.conversations.map(json)), "current": .bool(list.current)]
        case "failedSends": return .array(cache.failed.value.map(json))
        case "flush": try await cache.flush()
        case "clear": try await cache.clear()
        default: throw AdapterError(reason: "unknown action \(r.text("do"))")
        }
        return [:]
    }
}

private func event(_ r: Request, _ room: Room) async throws -> Message {
    try required(await room.events(after: r.number("seq") - 1, limit: 1, linearizable: true).messages.first, "event")
}

private func threadPages(_ r: Request, _ client: StarlingClient, token: String?) async throws -> [JSON] {
    guard let token else { return [] }
    let page = try await client.threads.list(unread: r.flag("unread"), limit: r.number("limit"), pageToken: token, linearizable: true)
    let rest = try await threadPages(r, client, token: page.next)
    return [JSON.array(page.threads.map(json))] + rest
}

private func sendAll(_ r: Request, _ client: StarlingClient, _ room: Room) async throws -> JSON {
    let sends = r.texts("contents").map { room.send($0) }
    try await client.flush()
    r.reply("item", ["queued": true])
    var acks: [JSON] = []
    for send in sends { acks.append(["seq": .int(try await send.ack().seq)]) }
    return .array(acks)
}

private func subscribe(_ r: Request, _ room: Room) async throws -> Subscription {
    let subscription = try await room.subscribe(after: r.has("after") ? Cursor(seq: r.number("after")) : nil)
    Task {
        var typing: [String] = []
        for await activity in subscription.activity where activity.typing != typing {
            typing = activity.typing
            r.reply("item", ["typing": json(typing)])
        }
    }
    Task {
        do {
            for try await event in subscription.events { r.reply("item", ["event": json(event)]) }
        } catch {
            r.reply("item", ["ended": json(error)])
        }
    }
    return subscription
}

/// The SDK yields all states at once, and the protocol has one item per change.
private func watchPresence(_ r: Request, _ client: StarlingClient) {
    Task {
        var reported: [String: PresenceState] = [:]
        for try await states in client.presence.watch(r.texts("users")) {
            for (user, presence) in states where reported.updateValue(presence.state, forKey: user) != presence.state {
                r.reply("item", ["user": .string(user), "state": .string(presence.state.description)])
            }
        }
    }
}
