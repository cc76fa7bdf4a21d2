export { Cache, type CacheOptions } from './cache';
export { follow, followBuffer, type Batch, type FeedEvent, type FollowOptions } from './follow';
export type { Stats } from './table';
