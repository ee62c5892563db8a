// Disk of a simulated peer: a journal whose unsynced end a crash can delete, parameters by round (durable), and blobs
// by key (lost with the process). Writes to a full disk fail.
#ifndef BENCH_SIM_PEERS_DISK_H
#define BENCH_SIM_PEERS_DISK_H

#include "core/philox.h"
#include "gossip/reduce/blob.h"

struct work_drop;

struct record {
    uint32_t kind;
    struct slice payload;  // malloc'd
    bool synced;
};

struct stored_params {
    struct core_hash run;
    uint64_t round;
    struct core_hash hash;
    uint32_t *params;
    bool inner;
    uint64_t state;
};

struct blob {
    struct blob_key key;
    uint8_t *data;
    size_t size;
    struct blob *next;
};

enum {
    DISK_ROUNDS = 6,   // rounds for which parameters are kept
    DISK_PARAMS = 12,  // parameters kept for a run
    DISK_RUNS = 2,
    DISK_BUCKETS = 256,
    DISK_RESIDUAL = 100,  // a kind of blob that is durable, and kept as long as parameters are
};

struct disk {
    struct record *records;
    uint32_t record_count, record_capacity;
    struct stored_params params[DISK_RUNS * DISK_PARAMS];
    uint32_t param_count;
    bool dataset, full;
    struct blob *blobs[DISK_BUCKETS];
};

void disk_close(struct disk *d);
// False when it is full.
bool disk_append(struct disk *d, uint32_t kind, struct slice payload, bool lazy);
// Whether record `i` isn't needed for a restart, because a later record of its run summarises it and all before it.
bool disk_based(const struct disk *d, uint32_t i);
// A decided value of the run, as it was written; false if it isn't on this disk.
bool disk_decision(const struct disk *d, const struct core_hash *run, uint64_t height, struct slice *value,
                   struct slice *certificate);
void disk_sync(struct disk *d);
// The process died: deletes blobs and some unsynced records.
void disk_crash(struct disk *d, struct rng *rng);

// Simulates an older copy of the disk: deletes the journal's last `records` records, but never the first one.
void disk_forget(struct disk *d, uint32_t records);
// Replaces the disk by an empty one.
void disk_wipe(struct disk *d);

void disk_put(struct disk *d, const struct blob_key *key, const void *data, size_t size);
void disk_damage(struct disk *d, const struct blob_key *key);  // one bit
const struct blob *disk_get(const struct disk *d, const struct blob_key *key);
void disk_drop(struct disk *d, const struct work_drop *drop);

// Copies the parameters, and replaces those with the same round and hash.
void disk_params_put(struct disk *d, const struct core_hash *run, uint64_t round, const struct core_hash *hash,
                     const uint32_t *params, uint64_t elements, bool inner, uint64_t state);
const struct stored_params *disk_params_get(const struct disk *d, uint64_t round, const struct core_hash *hash);

// Drops the blobs for which `drops` says so.
void disk_drop_if(struct disk *d, bool (*drops)(const struct blob_key *key, const void *context), const void *context);

#endif
