#include "llm/node/models/followers.h"

#include <stdlib.h>

enum { CLAIM_SIZE = 3 * 8, RENEW_S = 3600 };

static const char file[] = "followers";

struct claim {
    uint64_t follower, round, time_s;
};

// Gets the claims that haven't expired, and returns their number.
static uint32_t read_claims(const struct home *home, const struct core_hash *run, uint64_t now_s,
                            struct claim claims[FOLLOWERS_MAX])
{
    char name[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    uint32_t count = 0;
    run_file_name(name, run, file);
    if (home_read(home, name, (size_t)FOLLOWERS_MAX * CLAIM_SIZE, &bytes, &size)) return 0;
    for (struct reader in = reader_over(bytes, size); in.size - in.at >= CLAIM_SIZE;) {
        struct claim *c = &claims[count];
        c->follower = read_u64(&in);
        c->round = read_u64(&in);
        c->time_s = read_u64(&in);
        count += now_s < c->time_s + FOLLOWERS_KEPT_S;
    }
    free(bytes);
    return count;
}

uint64_t followers_first_round(const struct home *home, const struct core_hash *run, uint64_t now_s)
{
    struct claim claims[FOLLOWERS_MAX];
    uint64_t first = FOLLOWERS_NO_ROUND;
    for (uint32_t i = read_claims(home, run, now_s, claims); i-- > 0;)
        if (claims[i].round < first) first = claims[i].round;
    return first;
}

enum core_err followers_claim(const struct home *home, const struct core_hash *run, uint64_t follower, uint64_t round,
                              uint64_t now_s)
{
    struct claim claims[FOLLOWERS_MAX];
    uint32_t count = read_claims(home, run, now_s, claims), own = 0;
    while (own < count && claims[own].follower != follower) own++;
    const bool is_known = own < count, ends = round == FOLLOWERS_NO_ROUND;
    if (is_known && claims[own].round == round && now_s < claims[own].time_s + RENEW_S) return CORE_ERR_OK;
    if (is_known) claims[own] = claims[--count];
    if (!ends && count == FOLLOWERS_MAX) return CORE_ERR_LIMIT;
    if (!ends) claims[count++] = (struct claim){follower, round, now_s};
    char name[RUN_FILE_NAME];
    uint8_t bytes[FOLLOWERS_MAX * CLAIM_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < count; i++) {
        write_u64(&w, claims[i].follower);
        write_u64(&w, claims[i].round);
        write_u64(&w, claims[i].time_s);
    }
    run_file_name(name, run, file);
    if (count) return home_write(home, name, (struct slice){bytes, w.size});
    home_remove(home, name);
    return CORE_ERR_OK;
}
