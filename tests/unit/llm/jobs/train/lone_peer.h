// One peer driven by hand: its settings, and results of work that nobody does.
#ifndef TESTS_UNIT_LLM_JOBS_TRAIN_LONE_PEER_H
#define TESTS_UNIT_LLM_JOBS_TRAIN_LONE_PEER_H

#include "runs/train/runs.h"
#include "runs/train/work.h"

#include "unit_test.h"

struct asked_work {
    uint32_t kind;
    _Alignas(16) uint8_t bytes[sizeof(union {
        struct work_train train;
        struct work_reduce reduce;
    })];
};

static inline struct core_key key_of(uint8_t n)
{
    uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static inline struct core_hash params_of(uint64_t round)
{
    return hash_bytes(&round, sizeof round);
}

static inline bool any_spec(void *context, const struct job_kind *kind, const void *spec)
{
    return true;
}

static inline struct peer_options lone_peer(const struct core_key *key)
{
    static const struct job_kind *const kinds[] = {&train_kind};
    return (struct peer_options){
        .gossip = {.key = *key,
                   .seed = 1,
                   .incarnation = 1,
                   .members_max = 8,
                   .cast_count = 64,
                   .cast_bytes = 1 << 16,
                   .name = {(const uint8_t *)"p", 1},
                   .addresses = {(const uint8_t *)"a", 1}},
        .kinds = kinds,
        .kind_count = 1,
        .accepts = any_spec,
    };
}

static inline struct work_result made_up_result(const struct asked_work *job)
{
    struct work_result result = {.kind = (enum work_kind)job->kind};
    if (job->kind == WORK_TRAIN) {
        const struct work_train *work = (const void *)job->bytes;
        result.run = work->run;
        result.round = work->round;
        result.attempt = work->attempt;
        result.train.update_root = hash_bytes(&work->round, sizeof work->round);
        result.train.loss = 2;
        result.train.weight = 768;
        result.train.tokens = 768 * work->steps.count;
    } else if (job->kind == WORK_REDUCE) {
        const struct work_reduce *work = (const void *)job->bytes;
        result.run = work->key.run;
        result.round = work->key.round;
        result.attempt = work->key.attempt;
        result.reduce.key = work->key;
    } else if (job->kind == WORK_APPLY) {
        const struct work_apply *work = (const void *)job->bytes;
        result.run = work->top.run;
        result.round = work->round;
        result.attempt = work->attempt;
        result.apply.params_hash = params_of(work->round + 1);
    } else if (job->kind == WORK_MEASURE) {
        const struct work_measure *work = (const void *)job->bytes;
        result.run = work->run;
        result.round = work->round;
        result.measure.windows = work->windows;
        result.measure.loss = 2;
    } else {
        const struct work_fetch *work = (const void *)job->bytes;
        result.run = work->run;
        result.round = work->round;
        result.fetch.what = work->what;
        result.fetch.object = work->object;
    }
    return result;
}

#endif
