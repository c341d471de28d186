import type { Client } from '../starling.js';
/** How nodes reach a device. For `other`, they only store the address, and your backend sends. */
export type Provider = 'webpush' | 'unifiedpush' | 'apns' | 'fcm' | 'other';
/** A device that receives the user's pushes. */
export interface Device {
    /** A name that you choose and keep, usually the `device` of `connect`. Registering it again replaces the device. */
    device: string;
    /** The push service that reaches the device. It decides what `address` means. */
    provider: Provider;
    /** The endpoint URL (`webpush`, `unifiedpush`), the token in hexadecimal (`apns`), or the token or installation ID (`fcm`). */
    address: string;
    /** The public key of a `webpush` or `unifiedpush` subscription, in base64url. */
    p256dh?: string;
    /** The authentication secret of a `webpush` or `unifiedpush` subscription, in base64url. */
    auth?: string;
    /** For `apns`. Default: `production`. */
    environment?: 'production' | 'sandbox';
    /** For `apns`: the bundle ID, if the app has several. */
    topic?: string;
    /** For `fcm`: the address is a Firebase installation ID. */
    fid?: boolean;
    /** Removes this address from the app's other users. From feature level 8, that is the default. */
    exclusive?: boolean;
    /** Leaves this address with other users. Set it if several can be signed in at once. */
    shared?: boolean;
    /** Counts unread thread replies in the badge. Set it if your app can mark threads as read. */
    thread_badge?: boolean;
}
/** A registered device. Nodes reveal the address only for the provider `other`. */
export interface DeviceInfo {
    /** The name under which it was registered. Pass it to {@link unregisterDevice}. */
    device: string;
    /** The push service that reaches the device. It decides what `address` means. */
    provider: Provider;
    /** The push server of a `webpush` or `unifiedpush` device. */
    host?: string;
    /** For `apns`: `production` or `sandbox`. */
    environment?: string;
    /** For `apns`: the bundle ID that it was registered with. */
    topic?: string;
    /** The registered address, for the provider `other` only. */
    address?: string;
    /** When it was last registered, in Unix milliseconds. */
    registered_ms: number;
    /** An exclusive registration has not reached all users yet. The node keeps trying until it has. */
    incomplete?: boolean;
    /** The device's badge counts unread thread replies too. */
    thread_badge?: boolean;
}
/** Adds or replaces one of the user's devices. Call it at each start of your app, because addresses change. */
export declare function registerDevice(client: Client, { device, ...registration }: Device, signal?: AbortSignal): Promise<DeviceInfo>;
/** Removes a device, if it is registered. Call it at logout, before `client.close()`. */
export declare function unregisterDevice(client: Client, device: string, signal?: AbortSignal): Promise<void>;
/** Returns the user's devices, sorted by name. */
export declare function listDevices(client: Client, signal?: AbortSignal): Promise<DeviceInfo[]>;
/** Returns the app's public VAPID key in base64url, or `''` if the app has not turned on Web Push. */
export declare function vapidKey(client: Client, signal?: AbortSignal): Promise<string>;
