package im.starling

import okio.ByteString.Companion.encodeUtf8
import java.io.File
import java.io.FileOutputStream
import java.io.IOException

/**
 * Stores unsent messages or a [MessageCache] across restarts. A client makes one call at a time, on `Dispatchers.IO`, so
 * the methods may block. `owner` identifies the app and user. Keys consist of ASCII letters, digits and hyphens.
 * Values contain message text, but no tokens. The addresses of [ClientOptions.nearest] have an owner of their own.
 */
public interface Storage {
    /** Returns all keys and values of an owner. */
    public suspend fun load(owner: String): Map<String, ByteArray>

    /** Stores a value, either completely or not at all. */
    public suspend fun put(owner: String, key: String, value: ByteArray)

    /** Removes a value, if it exists. */
    public suspend fun delete(owner: String, key: String)
}

/** A [Storage] with one file per value. On Android, pass a folder under `Context.getNoBackupFilesDir()`. */
public class FileStorage(private val directory: File) : Storage {
    override suspend fun load(owner: String): Map<String, ByteArray> {
        val folder = folderOf(owner)
        if (!folder.exists()) return emptyMap()
        val files = folder.listFiles() ?: throw IOException("cannot list $folder")
        val (complete, partial) = files.partition { KEY.matches(it.name) }
        for (file in partial) if (file.name.endsWith(PARTIAL)) file.delete()
        return complete.associate { it.name to it.readBytes() }
    }

    override suspend fun put(owner: String, key: String, value: ByteArray) {
        val file = fileOf(owner, key)
        val partial = File(file.path + PARTIAL)
        folderOf(owner).mkdirs()
        FileOutputStream(partial).use {
            it.write(value)
            it.fd.sync()
        }
        if (!partial.renameTo(file)) throw IOException("cannot rename $partial to $file")
    }

    override suspend fun delete(owner: String, key: String) {
        val file = fileOf(owner, key)
        if (!file.delete() && file.exists()) throw IOException("cannot delete $file")
    }

    /** User IDs can contain any character, so the name is a hash. */
    private fun folderOf(owner: String) = File(directory, owner.encodeUtf8().sha256().hex())

    private fun fileOf(owner: String, key: String): File {
        require(KEY.matches(key)) { "invalid key \"$key\": must consist of letters, digits and hyphens" }
        return File(folderOf(owner), key)
    }
}

private val KEY = Regex("[A-Za-z0-9-]+")
private const val PARTIAL = ".partial"
