/**
 * Returns a photo or video without its GPS position, for `room.upload`. The pixels, the orientation, the size and a
 * `File`'s name stay the same. It handles JPEG, PNG, WebP, HEIC, AVIF, TIFF and DNG of up to 256 MiB, and rejects a
 * larger photo with `too_large`. MP4, QuickTime and 3GP can have any size. Any other content is returned unchanged.
 */
export declare function stripLocation(content: Blob): Promise<Blob>;
