package im.starling

import im.starling.internal.EventLoop
import kotlinx.coroutines.test.StandardTestDispatcher
import starling.v1.Expiring
import starling.v1.Frame
import kotlin.test.Test
import kotlin.test.assertEquals

class GuestTest {
    @Test
    fun `a guest renews its session without a token`() = clusterTest {
        val dispatcher = StandardTestDispatcher(test.testScheduler)
        val client = StarlingClient(ClientOptions(listOf("a:1"), guestOf = "shop"), EventLoop(dispatcher, dispatcher), this).start(null)
        val socket = sockets.receive()
        socket.push(Frame(expiring = Expiring()))
        elapse()
        client.close()
        assertEquals("", socket.requests.tryReceive().getOrNull()?.refresh?.token)
    }
}
