#include "node/look/map_hardware.h"

#include <stdlib.h>

#include "core/bytes.h"
#include "core/json_values.h"
#include "node/look/member_poll.h"

enum { PATIENCE_MS = 8000 };

struct map_hardware {
    uint64_t until_ms;
    struct member_poll poll;
    struct session load;  // without a request: it has ended
};

// Members that didn't tell their links aren't waited for again.
static json_t *request_hardware(void *context, uint32_t index)
{
    const struct atlas_peer *p = &((const struct atlas_snapshot *)context)->peers[index];
    if (!p->answered) return NULL;
    return json_pack("{s:s, s:s, s:o}", "verb", "member", "what", "hw", "peer", json_id(&p->id));
}

static void take_hardware(void *context, uint32_t index, const json_t *line)
{
    struct atlas_peer *p = &((struct atlas_snapshot *)context)->peers[index];
    if (p->hw || !json_object_get(line, "machine")) return;
    p->hw = json_deep_copy(line);  // another thread draws it
    json_object_del(p->hw, "exit");
    json_object_del(p->hw, "schema");
}

static int by_id(const void *id, const void *peer)
{
    return id_compare(id, &((const struct atlas_peer *)peer)->id);
}

static struct atlas_peer *find_peer(const struct atlas_snapshot *s, const json_t *digits)
{
    struct core_id id;
    if (!hex_decode(id.bytes, CORE_ID_SIZE, json_string_value(digits))) return NULL;
    return bsearch(&id, s->peers, s->peer_count, sizeof *s->peers, by_id);
}

// Each GPU goes into the load of one peer of its host.
static void take_load(void *context, const json_t *line)
{
    const struct atlas_snapshot *s = context;
    const json_t *row;
    size_t i;
    json_array_foreach(json_object_get(line, "rows"), i, row)
    {
        struct atlas_peer *p = find_peer(s, json_object_get(row, "id"));
        if (p && !p->load) p->load = json_deep_copy(row);
    }
    json_array_foreach(json_object_get(line, "gpu_rows"), i, row)
    {
        const struct atlas_peer *p = find_peer(s, json_object_get(row, "told_by"));
        if (!p) continue;
        if (!json_object_get(p->load, "gpu_rows")) json_object_set_new(p->load, "gpu_rows", json_array());
        json_array_append_new(json_object_get(p->load, "gpu_rows"), json_deep_copy(row));
    }
}

struct map_hardware *map_hardware_open(struct control_server *server, struct atlas_snapshot *s, uint64_t now_ms)
{
    struct map_hardware *h = calloc(1, sizeof *h);
    if (!h) return NULL;
    h->until_ms = now_ms + PATIENCE_MS;
    h->poll.server = server;
    h->poll.count = s->peer_count;
    h->poll.request = request_hardware;
    h->poll.answered = take_hardware;
    h->poll.context = s;
    json_t *request = json_pack("{s:s}", "verb", "load");
    if (request) session_local(&h->load, server, request, take_load, NULL, s);
    return h;
}

static void end_load(struct map_hardware *h)
{
    if (h->load.request) session_local_close(&h->load);
    h->load = (struct session){0};
}

bool map_hardware_tick(struct map_hardware *h, uint64_t now_ms)
{
    const bool has_hardware = member_poll_tick(&h->poll, now_ms);
    if (h->load.request) session_local_tick(&h->load, now_ms);
    if (h->load.phase == SESSION_ENDING) end_load(h);
    return (has_hardware && !h->load.request) || now_ms >= h->until_ms;
}

void map_hardware_close(struct map_hardware *h)
{
    if (!h) return;
    member_poll_close(&h->poll);
    end_load(h);
    free(h);
}
