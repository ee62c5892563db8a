// The part of serving.h about placement: a GPU of this peer, and layers on other members; passes the loop's events to
// them.
#include <stdlib.h>
#include <string.h>

#include "node/clock.h"
#include "llm/node/inference/loop_call.h"
#include "node/borrowers.h"
#include "llm/node/models/models.h"
#include "node/node.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"
#include "llm/node/serve/run_aliases.h"

enum { TICK_MS = 50, SAVE_EVERY_S = 10, TELL_EVERY_S = 60 };

void serving_member_answer(struct serving *all, const struct core_id *from, const struct message *m)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (m->type == MESSAGE_TEXTS_MADE)
            remote_encoders_answer(all->items[i]->encoders, from, m);
        else if (all->items[i]->spread)
            pipeline_member_answer(all->items[i]->spread, from, m);
    }
}

void serving_rows(struct serving *all, const struct core_id *from, const struct message *m)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i]->spread && pipeline_rows(all->items[i]->spread, from, m)) return;
}

void serving_member_lost(struct serving *all, const struct core_id *peer)
{
    remote_gone(&all->remote, peer);
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->items[i]->spread) pipeline_member_lost(all->items[i]->spread, peer);
        remote_encoders_member_lost(all->items[i]->encoders, peer);
    }
}

void serving_tick(struct serving *all)
{
    remote_tick(&all->remote);
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i]->spread && pipeline_busy(all->items[i]->spread)) pipeline_tick(all->items[i]->spread);
}

bool serving_lends(const struct serving *all, const char *name, const struct core_id *member)
{
    const struct served *s = serving_find(all, name);
    const struct upstream_server *server = s ? NULL : upstreams_with(&all->upstreams, name);
    return borrowers_named(all->borrowers, s ? s->lend_to : server ? server->lend_to : NULL, member);
}

void serving_check_borrowers(const struct serving *all, struct checks *c)
{
    for (uint32_t i = 0; i < all->count; i++) borrowers_check(all->borrowers, all->items[i]->lend_to, c);
    for (uint32_t i = 0; i < all->upstreams.count; i++)
        borrowers_check(all->borrowers, all->upstreams.servers[i]->lend_to, c);
}

void serving_second(struct serving *all)
{
    upstreams_look(&all->upstreams, all->rt->now_ms, &all->rt->events);
    remote_second(&all->remote);
    serving_for_remote(all);
    const uint64_t now_s = node_wall_s();
    if (now_s % SAVE_EVERY_S == 0) person_keys_save(&all->persons, &all->rt->home);
    if (now_s % TELL_EVERY_S == 0) person_keys_tell(&all->persons, &all->rt->events);
    serving_make_room(all);
    run_aliases_tell(all);
    for (uint32_t i = 0; i < all->count; i++) {
        struct served *s = all->items[i];
        runner_choose_place(s->runner, &s->choice, s->name);
    }
    for (uint32_t i = 0; i < all->count; i++) remote_encoders_second(all->items[i]->encoders);
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i]->spread) {
            pipeline_send(all->items[i]->spread);
            pipeline_room(all->items[i]->spread, memory_for_own(&all->room->memory, &all->items[i]->use));
            pipeline_second(all->items[i]->spread);
        }
}

int serving_wait_ms(const struct serving *all, int most_ms)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->items[i]->spread && pipeline_busy(all->items[i]->spread) && most_ms > TICK_MS) return TICK_MS;
    return most_ms;
}

static void send_submitted(void *context)
{
    const struct serving *all = context;
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->items[i]->spread) pipeline_send(all->items[i]->spread);
        remote_encoders_send(all->items[i]->encoders);
    }
}

// Called by a model's thread that has rows or texts to send.
static void wake_loop(void *context)
{
    const struct serving *all = context;
    loop_call(all->rt, send_submitted, context);
}

// Texts are sent to other members only if the owner wants that.
static enum core_err find_helpers(struct serving *all, struct served *s)
{
    const struct remote_encoders_options options = {.rt = all->rt,
                                                    .self = all->self,
                                                    .own = all->remote.own,
                                                    .protocol = all->protocol,
                                                    .network = all->network,
                                                    .model = s->use.model,
                                                    .wish = &s->wish,
                                                    .wake = wake_loop,
                                                    .context = all};
    const bool wished = s->wish.members > 1 || s->wish.only_count;
    return wished ? remote_encoders_open(&s->encoders, &options) : CORE_ERR_OK;
}

enum core_err serving_spread(struct serving *all, struct served *s, const struct model_entry *model)
{
    const uint64_t memory = memory_for_own(&all->room->memory, NULL);
    if (model->config.form.reads) return find_helpers(all, s);
    if (s->wish.members < 2 && model->size <= memory_for_weights(memory)) return CORE_ERR_OK;
    const struct pipeline_options options = {.rt = all->rt,
                                             .self = all->self,
                                             .own = all->remote.own,
                                             .protocol = all->protocol,
                                             .network = all->network,
                                             .devices = all->devices,
                                             .model = model,
                                             .wish = &s->wish,
                                             .use = &s->use,
                                             .memory_bytes = memory,
                                             .context = s->context,
                                             .patient = all->restoring,
                                             .wake = wake_loop,
                                             .wake_context = all};
    return pipeline_open(&s->spread, &options);
}
