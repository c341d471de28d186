package im.starling.internal

import im.starling.StarlingError
import kotlinx.coroutines.CoroutineDispatcher
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.withContext
import kotlin.coroutines.EmptyCoroutineContext
import kotlin.random.Random

/**
 * Runs a client's work one task at a time and in order. The internal classes have no locks: unless a member says
 * otherwise, it must be called on this loop. Blocking work and the application's callbacks run on [io].
 */
internal class EventLoop(val dispatcher: CoroutineDispatcher = Dispatchers.Default.limitedParallelism(1), val io: CoroutineDispatcher = Dispatchers.IO) {
    /** Cancelled when the client closes. */
    val scope = CoroutineScope(SupervisorJob() + dispatcher)

    /** Queues a task from any thread. It runs even after the client has closed. */
    fun post(task: () -> Unit) = dispatcher.dispatch(EmptyCoroutineContext, Runnable(task))

    /** Runs a block on the loop, as part of the caller's job. */
    suspend fun <T> call(block: suspend CoroutineScope.() -> T): T = withContext(dispatcher, block)
}

private fun ceiling(failures: Int, first: Long, last: Long): Long = minOf(last, first shl minOf(failures, 20))

/** The delay before a request is repeated, in milliseconds. */
internal fun retryDelay(failures: Int, error: StarlingError? = null): Long {
    val most = ceiling(failures, 20, 1000)
    return maxOf(Random.nextLong(most / 2, most + 1), error?.retryAfterMs ?: 0)
}

/** The delay before the next connection, in milliseconds. Full jitter spreads out the clients of a failed node. */
internal fun reconnectDelay(failures: Int, error: StarlingError): Long {
    val least = if (error.code == "too_many") maxOf(1000, error.retryAfterMs) else error.retryAfterMs
    return least + Random.nextLong(ceiling(failures, 50, 10_000) + 1)
}
