export { type Bot, runBot } from './chatai/bot.js';
export type { BotOptions, ChatMessage, Handler, Trigger } from './chatai/options.js';
