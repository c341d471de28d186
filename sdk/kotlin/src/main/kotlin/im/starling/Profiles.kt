package im.starling

import im.starling.internal.MAX_AVATAR_BYTES
import im.starling.internal.MAX_PROFILES_PER_REQUEST
import im.starling.internal.json
import im.starling.internal.limitError
import im.starling.internal.query
import im.starling.internal.unavailable
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.combine
import kotlinx.coroutines.flow.distinctUntilChanged
import kotlinx.coroutines.flow.flow
import kotlinx.serialization.Serializable
import okhttp3.HttpUrl
import okio.ByteString.Companion.toByteString

/** A user's public profile. Users write these values, so display them as text. */
@Serializable
public data class Profile(
    val user: String,
    /** The display name, or empty. It is not unique. */
    val name: String = "",
    /** An absolute URL, or empty. */
    val avatar: String = "",
    val fields: Map<String, String> = emptyMap(),
    val version: Long = 0,
    /** False if the app has never seen this user. */
    val known: Boolean = true,
    /** A residency rule keeps the profile out of the node's region, so its values are empty. */
    val restricted: Boolean = false,
)

/** One page of users. [cursor] continues the list, and is empty on the last page. If [incomplete], users may be missing. */
@Serializable
public data class UserPage(val users: List<Profile> = emptyList(), val cursor: String = "", val incomplete: Boolean = false)

@Serializable
private class ProfilesResponse(val profiles: List<Profile> = emptyList(), val unknown: List<String> = emptyList(), val more: List<String> = emptyList())

@Serializable
private class ProfileUpdate(val name: String?, val avatar: String?, val fields: Map<String, String>?, val clear: Boolean)

/** Reads and changes profiles. It has no cache. */
public class Profiles internal constructor(private val client: StarlingClient) {
    private val connection get() = client.connection

    /** Returns a user's profile. With [fresh], it includes every earlier change; otherwise the nearest replica answers. */
    public suspend fun get(user: String, fresh: Boolean = false): Profile = getAll(listOf(user), fresh).getValue(user)

    /** Returns the profiles of several users by ID, with one request per 200 users. */
    public suspend fun getAll(users: Collection<String>, fresh: Boolean = false): Map<String, Profile> = load(users, fresh).mapValues { resolve(it.value) }

    /** Leaves the links of uploaded avatars relative. */
    private suspend fun load(users: Collection<String>, fresh: Boolean): Map<String, Profile> {
        val found = HashMap<String, Profile>()
        var remaining = users.distinct()
        while (remaining.isNotEmpty()) {
            val batch = remaining.take(MAX_PROFILES_PER_REQUEST)
            val args = listOfNotNull(json.encodeToString(batch), "fresh".takeIf { fresh })
            val response = connection.query<ProfilesResponse>("users.profiles", *args.toTypedArray())
            for (profile in response.profiles) found[profile.user] = profile
            for (user in response.unknown) found[user] = Profile(user, known = false)
            val missing = batch.filter { it !in found }
            val failed = if (missing.size == batch.size) missing else missing - response.more.toSet()
            if (failed.isNotEmpty()) throw unavailable("the profile of \"${failed.first()}\" is unavailable")
            remaining = remaining.filter { it !in found }
        }
        return users.associateWith(found::getValue)
    }

    /** Emits the profiles of these users by ID, and again after each change. They count toward the limit of [Presence.watch]. */
    public fun observe(users: Collection<String>): Flow<Map<String, Profile>> = flow {
        var profiles = load(users, fresh = false)
        emit(profiles)
        val loaded = profiles.mapValuesTo(HashMap()) { it.value.version }
        client.presence.watch(users).collect { states ->
            val changed = states.values.filter { loaded.put(it.user, it.profileVersion) != it.profileVersion }
            profiles = profiles + load(changed.map { it.user }, fresh = true)
            emit(profiles)
        }
    }.combine(connection.origins) { profiles, origin -> profiles.mapValues { it.value.at(origin) } }.distinctUntilChanged()

    /**
     * Changes the user's profile. Null leaves a value as it is, and an empty string removes it. [avatar] is an https
     * URL. [clear] first removes all that was set before.
     */
    public suspend fun update(name: String? = null, avatar: String? = null, fields: Map<String, String>? = null, clear: Boolean = false): Profile =
        resolve(connection.query("users.set", "", json.encodeToString(ProfileUpdate(name, avatar, fields, clear))))

    /** Uploads a JPEG, PNG, GIF or WebP image of at most 45 KiB as the user's avatar. Scale it to 256 pixels first. */
    public suspend fun setAvatar(image: ByteArray): Profile {
        if (image.size > MAX_AVATAR_BYTES) {
            val message = "an avatar of ${image.size} bytes exceeds the limit of $MAX_AVATAR_BYTES bytes: scale it to 256 pixels"
            throw limitError("too_large", message, MAX_AVATAR_BYTES)
        }
        return resolve(connection.query("users.avatar.set", "", image.toByteString().base64()))
    }

    /** Lists or searches the app's users, if the app allows that. */
    public suspend fun list(query: String = "", cursor: String = "", limit: Int = 0): UserPage {
        val page = connection.query<UserPage>("users.list", query, cursor, "$limit")
        return page.copy(users = page.users.map { resolve(it) })
    }

    private suspend fun resolve(profile: Profile): Profile = if (profile.avatar.startsWith("/")) profile.at(connection.resolve("/")) else profile

    private fun Profile.at(origin: HttpUrl): Profile = if (avatar.startsWith("/")) copy(avatar = origin.resolve(avatar)?.toString().orEmpty()) else this
}
