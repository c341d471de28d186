export { type MessageMetadata, type StarlingUIMessage, toUIMessages } from './ai-sdk/messages.js';
export { StarlingChatTransport, type TransportOptions } from './ai-sdk/transport.js';
