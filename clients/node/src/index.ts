export { Cache, type CacheOptions } from './cache';
export { follow, followBuffer, type Batch, type FeedEvent, type FollowOptions } from './follow';
export type { ManyLoader } from './read';
export type { Stats } from './table';
