#include "llm/node/models/old_rounds.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "llm/node/models/snapshot.h"

enum { SMALL_BYTES = 16 << 20, LARGE_STEP = 10, ROUNDS_MOST = 500, RUN_BYTES = 128 << 20 };

static void learn(struct old_rounds *o, const struct home *home, const char *name)
{
    char path[HOME_PATH_SIZE + 256];
    struct stat st;
    struct snapshot_head head;
    home_file(home, name, path);
    if (stat(path, &st) || st.st_size <= 0 || snapshot_peek(home, name, &head)) return;
    const uint64_t size = (uint64_t)st.st_size, fit = RUN_BYTES / size;
    o->known = true;
    o->step = head.elements * sizeof(float) <= SMALL_BYTES ? 1 : LARGE_STEP;
    o->window = o->step * (fit < ROUNDS_MOST ? fit : ROUNDS_MOST);
}

bool old_rounds_stays(struct old_rounds *o, const struct home *home, const char *name, uint64_t age, uint64_t round)
{
    if (!o->known) learn(o, home, name);
    return o->known && age <= o->window && round % o->step == 0;
}

bool old_rounds_put(const struct home *home, const char *name, char kept[RUN_FILE_NAME])
{
    static const char now[] = "/params-", old[] = "/kept-";
    char from[HOME_PATH_SIZE + 256], to[HOME_PATH_SIZE + 256];
    const char *at = strstr(name, now);
    if (!at) return false;
    snprintf(kept, RUN_FILE_NAME, "%.*s%s%s", (int)(at - name), name, old, at + sizeof now - 1);
    home_file(home, name, from);
    home_file(home, kept, to);
    return rename(from, to) == 0;
}
