/**
 * Crops an image to its central square, and shrinks it to an avatar. {@link Profiles.setAvatar} calls it; you need it
 * only for a preview. Where there is no canvas, as in Node, it returns the image as it is.
 */
export declare function downscaleImage(image: Blob): Promise<Blob>;
