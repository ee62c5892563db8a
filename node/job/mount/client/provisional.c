// The client's record of its provisional saves (server/provisional.c). It decides when each becomes final.
//
//   published --> RECENT --CLOSED_MS after its closing, and its writer lives--> final
//                   '------its writer has ended--> ORPHANED --ORPHANED_MS after its closing--> final
//   FENCE_FAILURE takes back all that aren't final.
//
// A writer's status reaches the agent only through its launcher, and Open MPI's takes 2 s to end the other ranks.
#include <stdlib.h>
#include <sys/param.h>

#include "node/job/mount/client/state.h"

enum { ORPHANED_MS = 10000 };

struct folder_save {
    uint64_t handle, closed_ms;
    uint32_t writer;
    STAILQ_ENTRY(folder_save) link;
};

void folder_saves_add(struct folder_client *c, const struct folder_file *draft)
{
    struct folder_save *save = folder_allocate(sizeof *save);
    *save = (struct folder_save){.handle = draft->handle, .closed_ms = draft->since_ms, .writer = draft->writer};
    STAILQ_INSERT_TAIL(&c->recent_saves, save, link);
}

static uint64_t find_due_ms(const struct folder_saves *saves, uint64_t age_ms)
{
    return STAILQ_EMPTY(saves) ? UINT64_MAX : STAILQ_FIRST(saves)->closed_ms + age_ms;
}

static struct folder_save *take_first(struct folder_saves *saves)
{
    struct folder_save *save = STAILQ_FIRST(saves);
    STAILQ_REMOVE_HEAD(saves, link);
    return save;
}

static void make_final(struct folder_client *c, struct folder_save *save)
{
    (void)folder_ask(c, (struct folder_question){.request = {.type = FOLDER_SETTLE, .id = save->handle}});
    free(save);
}

void folder_saves_settle_due(struct folder_client *c)
{
    while (find_due_ms(&c->recent_saves, CLOSED_MS) <= c->now_ms) {
        struct folder_save *save = take_first(&c->recent_saves);
        if (save->writer && c->options.has_ended(c->options.context, save->writer))
            STAILQ_INSERT_TAIL(&c->orphaned_saves, save, link);
        else
            make_final(c, save);
    }
    while (find_due_ms(&c->orphaned_saves, ORPHANED_MS) <= c->now_ms) make_final(c, take_first(&c->orphaned_saves));
}

uint64_t folder_saves_next_ms(const struct folder_client *c)
{
    return MIN(find_due_ms(&c->recent_saves, CLOSED_MS), find_due_ms(&c->orphaned_saves, ORPHANED_MS));
}

void folder_saves_take_back(struct folder_client *c)
{
    if (folder_saves_next_ms(c) == UINT64_MAX) return;
    folder_saves_free(c);
    (void)folder_ask(c, (struct folder_question){.request = {.type = FOLDER_SETTLE, .flags = SETTLE_FAILED}});
}

void folder_saves_free(struct folder_client *c)
{
    STAILQ_CONCAT(&c->recent_saves, &c->orphaned_saves);
    while (!STAILQ_EMPTY(&c->recent_saves)) free(take_first(&c->recent_saves));
}
