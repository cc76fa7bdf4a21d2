package dataformat

// ImportParent is the parent generation of every directory that was filled from Redis. No store has
// this generation, so two imports share no history.
const ImportParent = 1
