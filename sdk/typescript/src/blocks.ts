export { type BlockList, watchBlocks } from './blocks/list.js'
export { type Block, blockUser, listBlocks, reportMessage, unblockUser } from './blocks/requests.js'
