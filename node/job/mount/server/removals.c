// The latest removals of names, and their authors. Ranks of one job often remove the same file, and a host's replica
// may still show it, so the later rank is forgiven. Separate jobs aren't: a removal may be their claim of a ticket.
#include <sodium.h>
#include <string.h>
#include <sys/param.h>

#include "node/job/mount/server/state.h"

static uint64_t hash_path(const char *path, size_t size)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint64_t hash;
    crypto_shorthash((uint8_t *)&hash, (const uint8_t *)path, size, key);
    return hash;
}

void folder_removal_add(struct folder_server *s, const char *path, int host)
{
    if (s->options.is_alone) return;
    s->removals[s->removal_count++ % REMOVALS_MAX] = (struct folder_removal){hash_path(path, strlen(path)), host};
}

// NULL: the ring has none.
static const struct folder_removal *find_latest(const struct folder_server *s, uint64_t path_hash)
{
    for (uint64_t age = 1; age <= MIN(s->removal_count, REMOVALS_MAX); age++) {
        const struct folder_removal *removal = &s->removals[(s->removal_count - age) % REMOVALS_MAX];
        if (removal->path_hash == path_hash) return removal;
    }
    return NULL;
}

// inotify names no author, so in a job with ranks on the starter, all of that machine's removals count as theirs.
bool folder_removal_is_by_rank(const struct folder_server *s, const struct folder_host *asker, const char *path)
{
    const char *end = path + strlen(path);
    while (end && end > path) {
        const struct folder_removal *removal = find_latest(s, hash_path(path, (size_t)(end - path)));
        if (removal && removal->host == STARTER) return s->options.own_ranks > 0;
        if (removal) return removal->host != asker->number;
        end = memrchr(path, '/', (size_t)(end - path));
    }
    return false;
}
