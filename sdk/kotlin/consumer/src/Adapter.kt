// The adapter of sdk/conformance: it turns JSON lines into calls of the SDK's public API.
package conformance

import im.starling.Access
import im.starling.ClientOptions
import im.starling.Cursor
import im.starling.Draft
import im.starling.FileStorage
import im.starling.Kind
import im.starling.NotifyLevel
import im.starling.Outgoing
import im.starling.PresenceState
import im.starling.PushTarget
import im.starling.QuietHours
import im.starling.Role
import im.starling.Room
import im.starling.StarlingClient
import im.starling.StarlingError
import im.starling.StreamWriter
import im.starling.Subscription
import im.starling.trustCertificates
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.flow.distinctUntilChanged
import kotlinx.coroutines.flow.dropWhile
import kotlinx.coroutines.flow.last
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.onEach
import kotlinx.coroutines.launch
import okhttp3.OkHttpClient
import java.io.File
import java.net.URI
import java.util.concurrent.ConcurrentHashMap

val scope = CoroutineScope(SupervisorJob() + Dispatchers.Default)
private val clients = ConcurrentHashMap<String, StarlingClient>()
private val subscriptions = ConcurrentHashMap<Pair<String, String>, Subscription>()
private val writers = ConcurrentHashMap<Triple<String, String, Long>, StreamWriter>()

val Request.client: StarlingClient get() = clients.getValue(text("as"))
private val Request.room: Room get() = client.room(text("in"))
private val Request.subscriptionKey get() = text("as") to text("in")

private fun Request.writerKey(seq: Long = number("seq")) = Triple(text("as"), text("in"), seq)

fun main() {
    for (line in System.`in`.bufferedReader().lineSequence()) {
        val request = Request(line)
        scope.launch {
            try {
                val result = request.handle()
                request.reply("result", if (result is Outgoing) mapOf("seq" to result.await().seq) else result)
            } catch (e: Exception) {
                request.reply("error", e)
            }
        }
    }
}

private suspend fun Request.handle(): Any = when (val action = text("do")) {
    "connect", "open" -> connect()
    "suspend" -> client.suspend()
    "resume" -> client.resume()
    "close" -> client.close().also { flushCache() }
    "create" -> room.create(enum<Access>("access"))
    "send" -> sendMessage()
    "sendAll" -> sendAll()
    "edit" -> room.edit(number("target"), text("content"))
    "delete" -> room.delete(number("target"))
    "react" -> room.react(number("target"), text("key"))
    "unreact" -> room.unreact(number("target"), text("key"))
    "join" -> room.join()
    "leave" -> room.leave()
    "invite" -> room.invite(text("subject"))
    "kick" -> room.kick(text("subject"))
    "ban" -> room.ban(text("subject"))
    "setRole" -> room.setRole(text("subject"), enum<Role>("role"))
    "publish" -> room.publish(draft())
    "upload" -> room.send(text("content"), attachments = listOf(room.upload(text("name"), text("mime")) { text("data").byteInputStream() }))
    "subscribe" -> subscribe()
    "unsubscribe" -> subscriptions.getValue(subscriptionKey).close()
    "messages" -> history()
    "events" -> room.events(number("after"), number("limit").toInt(), linearizable = true).messages
    "conversations" -> client.inbox.conversations(linearizable = true).conversations
    "threads" -> threadPages()
    "followThread" -> client.threads.follow(room.id, number("thread"))
    "unfollowThread" -> client.threads.unfollow(room.id, number("thread"))
    "markThreadRead" -> client.threads.markRead(room.id, number("thread"), number("seq"))
    "markRead" -> room.markRead(event()).await().let { }
    "search" -> client.search.messages(text("query"), text("in"), linearizable = true).hits.map { it.message }
    "explainSearch" -> client.search.messages(text("query"), text("in")).run { mapOf("excluded" to excluded, "warnings" to warnings) }
    "setTyping" -> room.setTyping(flag("typing"))
    "setPresence" -> client.presence.set(enum<PresenceState>("state"))
    "watchPresence" -> watchPresence()
    "setProfile" -> client.profiles.update(name = text("name")).let { }
    "getProfile" -> client.profiles.get(text("user")).let { mapOf("user" to it.user, "name" to it.name) }
    "registerPush" -> client.push.register(pushTarget(), exclusive = flag("exclusive")).let { }
    "getPushPreferences" -> client.push.preferences()
    "setPushLevel" -> client.push.setLevel(enum<NotifyLevel>("level"))
    "setQuietHours" -> client.push.setQuietHours(if (has("zone")) QuietHours(text("begin"), text("end"), text("zone")) else null)
    "setNotify" -> room.setNotify(if (has("level")) enum<NotifyLevel>("level") else null).await().let { }
    "unregisterPush" -> client.push.unregister()
    "readStream" -> room.readStream(event()).map { mapOf("text" to it.text, "state" to it.state) }.onEach { reply("item", it) }.last()
    "openStream" -> mapOf("seq" to room.openStream().also { writers[writerKey(it.seq)] = it }.seq)
    "appendStream" -> writers.getValue(writerKey()).append(text("text"))
    "endStream" -> writers.getValue(writerKey()).end().let { }
    else -> handleOffline(action)
}

private suspend fun Request.connect() {
    val options = ClientOptions(
        servers = texts("servers"),
        httpClient = OkHttpClient.Builder().trustCertificates(File(text("ca")).readText()).build(),
        storage = if (has("storage")) FileStorage(File(text("storage"))) else null,
        device = text("device"),
        nearest = flag("nearest"),
        token = { URI(text("tokenUrl")).toURL().readText() },
    )
    clients[text("as")] = if (text("do") == "open") openWithCache(options) else StarlingClient.connect(options)
}

private fun Request.pushTarget() = PushTarget.other(text("address")).let { if (flag("threadBadge")) it.withThreadBadge() else it }

private fun Request.sendMessage() = when {
    flag("alsoInRoom") -> client.threads.replyAlsoInRoom(room.id, Draft(content = text("content"), thread = number("thread")))
    else -> room.send(text("content"), number("replyTo"), number("thread"), texts("mentions"))
}

private suspend fun Request.threadPages(token: String = ""): List<Any> {
    val page = client.threads.list(unread = flag("unread"), limit = number("limit").toInt(), pageToken = token, linearizable = true)
    return listOf<Any>(page.threads) + page.next?.let { threadPages(it) }.orEmpty()
}

private fun Request.draft() =
    Draft(enum<Kind>("kind"), text("content"), target = number("target"), subject = text("subject"), key = text("key"), undo = flag("undo"))

private suspend fun Request.event() = room.events(number("seq") - 1, 1, linearizable = true).messages.single()

private suspend fun Request.history() =
    room.history(number("after"), number("before"), flag("oldest"), number("thread"), flag("pinned"), number("limit").toInt(), linearizable = true).messages

private suspend fun Request.sendAll(): Any {
    val sends = texts("contents").map { room.send(it) }
    client.flush()
    reply("item", mapOf("queued" to true))
    return sends.map { mapOf("seq" to it.await().seq) }
}

private suspend fun Request.subscribe() {
    val subscription = room.subscribe(if (has("after")) Cursor(number("after")) else null)
    subscriptions[subscriptionKey] = subscription
    val typing = scope.launch {
        subscription.activity.map { it.typing }.distinctUntilChanged().dropWhile { it.isEmpty() }.collect { reply("item", mapOf("typing" to it)) }
    }
    scope.launch {
        try {
            subscription.events.collect { reply("item", mapOf("event" to it)) }
        } catch (e: StarlingError) {
            reply("item", mapOf("ended" to e))
        }
        typing.cancel()
    }
}

private fun Request.watchPresence() {
    val reported = HashMap<String, PresenceState>()
    scope.launch {
        // The SDK emits all states at once, and the protocol has one item per change.
        client.presence.watch(texts("users")).collect { states ->
            for ((user, state) in states.values) if (reported.put(user, state) != state) reply("item", mapOf("user" to user, "state" to state))
        }
    }
}
