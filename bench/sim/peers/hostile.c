// A hostile member outside the run, to test that a round accepts nothing from outsiders. It replays other members'
// messages, unchanged or with changed bytes, and sends votes and commits in others' names, and invalid shards.
#include <string.h>

#include "core/check.h"
#include "bench/sim/peers/world.h"

enum { ACT_US = 100000, EACH = 8 };

void hostile_begin(struct world *w)
{
    if (w->hostile == UINT32_MAX) return;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_MISCHIEF, .node = w->hostile}, 1500000);
}

void hostile_end(struct world *w)
{
    for (uint32_t i = 0; i < WORLD_HEARD; i++) {
        wire_release(w->heard[i]);
        w->heard[i] = NULL;
    }
}

void hostile_hears(struct world *w, struct wire *wire)
{
    const struct message *m = &wire->message;
    const bool wanted = w->liars ? true : w->hostile != UINT32_MAX && !w->calm;
    if (!wanted || (m->type < MESSAGE_DATA && m->type != MESSAGE_CAST)) return;
    struct wire **place = &w->heard[w->heard_count++ % WORLD_HEARD];
    wire_release(*place);
    *place = wire;
    wire->refs++;
}

void hostile_change(struct world *w, struct message *m, uint8_t *body)
{
    const struct message_info *info = message_info(m->type);
    size_t used = 0;
    for (uint32_t i = 0; i <= info->count; i++) {
        uint8_t *at = i < info->count ? (uint8_t *)m + info->fields[i].offset : (uint8_t *)&m->bulk;
        const enum message_field_kind kind = i < info->count ? info->fields[i].kind : MESSAGE_BYTES;
        if (sim_chance(&w->sim, 3)) continue;
        switch (kind) {
        case MESSAGE_U64: {
            const uint64_t odd[] = {0, 1, UINT64_MAX, UINT32_MAX, rng_u64(&w->sim.rng), sim_chance(&w->sim, 16)};
            memcpy(at, &odd[sim_chance(&w->sim, 6)], sizeof odd[0]);
            break;
        }
        case MESSAGE_ID: *(struct core_id *)(void *)at = w->nodes[sim_chance(&w->sim, w->options.nodes)].key.id; break;
        case MESSAGE_HASH:
        case MESSAGE_SIG: at[sim_chance(&w->sim, 32)] ^= (uint8_t)(1 + sim_chance(&w->sim, 255)); break;
        case MESSAGE_BYTES: {
            struct slice *s = (struct slice *)(void *)at;
            if (s->size == 0 || s->size > HOSTILE_BODY - used) break;
            memcpy(body + used, s->data, s->size);
            for (uint32_t k = 1 + sim_chance(&w->sim, 4); k > 0; k--)
                body[used + sim_chance(&w->sim, (uint32_t)s->size)] = (uint8_t)sim_chance(&w->sim, 256);
            *s = (struct slice){body + used, sim_chance(&w->sim, 4) ? s->size : sim_chance(&w->sim, (uint32_t)s->size)};
            used += s->size;
            break;
        }
        }
    }
}

void hostile_act(struct world *w)
{
    if (w->calm) return;
    sim_push(&w->sim, (struct sim_event){.kind = WORLD_MISCHIEF, .node = w->hostile},
             ACT_US / 2 + sim_chance(&w->sim, ACT_US));
    if (!w->nodes[w->hostile].sim->up) return;
    for (uint32_t i = 0; i < EACH; i++) {
        struct wire *old = w->heard[sim_chance(&w->sim, WORLD_HEARD)];
        const uint32_t to = sim_chance(&w->sim, w->options.nodes);
        if (!old || to == w->hostile) continue;
        struct message m = old->message;
        uint8_t body[HOSTILE_BODY];
        if (sim_chance(&w->sim, 4)) hostile_change(w, &m, body);
        old->refs++;  // a stored message may be replaced during the send
        sim_send(&w->sim, w->hostile, to, &m);
        wire_release(old);
    }
}
