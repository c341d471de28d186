export { type QueuedMessage, type UploadQueue, type UploadQueueEvents, uploadQueueOf } from './uploads/queue.js'
export { FileUpload } from './uploads/upload.js'
