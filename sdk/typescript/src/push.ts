export { type BrowserOptions, type Registration, closeNotifications, onNotificationClick, pushSupported, resumeBrowser, subscribeBrowser, unsubscribeBrowser } from './push/browser.js'
export { type Device, type DeviceInfo, type Provider, listDevices, registerDevice, unregisterDevice, vapidKey } from './push/devices.js'
export { type PushPreferences, type QuietHours, getPreferences, setPreferences } from './push/preferences.js'
