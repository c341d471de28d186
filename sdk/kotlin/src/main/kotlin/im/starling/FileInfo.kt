package im.starling

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable

/** An uploaded file. The sender chooses [name], so do not use it as a path. */
@Serializable
public data class FileInfo(
    /** The SHA-256 of the content, in hexadecimal. */
    @SerialName("file_id") val id: String,
    val name: String = "",
    val size: Long = 0,
    val mime: String = "",
    /** The size of an image, in pixels. */
    @SerialName("w") val width: Int? = null,
    @SerialName("h") val height: Int? = null,
)

/** Temporary download URLs. Anyone who has them can read the file, so `toString` omits them. */
@Serializable
public class FileLinks internal constructor(
    public val url: String,
    /** The URL of an image's thumbnail. */
    public val thumbnail: String? = null,
    /** When the URLs expire, in Unix milliseconds. */
    @SerialName("until_ms") public val expiresMs: Long = 0,
)
