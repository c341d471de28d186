import { type Client } from '../starling.js';
import { type BotOptions, type Handler } from './options.js';
/** A running bot. Create one with {@link runBot}. */
export declare class Bot {
    #private;
    private constructor();
    /** Stops answering. Unfinished answers stay open, so that another instance or the next run restarts them. The client stays connected. */
    stop(): void;
}
/**
 * Makes the client's user a bot that answers direct messages and mentions. It resolves once the bot is listening.
 * Each trigger gets exactly one answer, also across restarts and with several instances; the handler may run more than once.
 */
export declare function runBot(client: Client, handler: Handler, options?: BotOptions): Promise<Bot>;
