#include "tools/task/render_offers.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/task/film/blender.h"
#include "tools/cli/client.h"

enum {
    MAP_MS = 2000,
    MAP_TURNS = 20,
    MAP_QUIET = 12,     // of them, where all have answered
    MAP_OTHERS = 4,     // where Blenders are lent, and none fits
    MAP_SEEKING = 720,  // while a member searches for its Blender, which may take minutes (node/sandbox/sandbox.c)
    QUIET_US = 500000,
    NAME_SIZE = 64
};

static void add_offer(struct render_offers *o, const struct blender *b, enum render_device device, const char *who)
{
    size_t at = 0;
    while (at < o->count && (strcmp(o->list[at].version, b->version) != 0 || o->list[at].device != device)) at++;
    if (at == RENDER_OFFERS_MAX) return;
    if (at == o->count) o->list[o->count++] = (struct render_offer){.device = device};
    struct render_offer *offer = &o->list[at];
    const size_t used = strlen(offer->peer_name);
    memcpy(offer->version, b->version, sizeof offer->version);
    snprintf(offer->peer_name + used, sizeof offer->peer_name - used, "%s%s", offer->peers++ ? ", " : "", who);
}

static void list_offers(const json_t *map, struct render_offers *o)
{
    size_t i, k;
    json_t *peer, *device;
    struct blender b;
    *o = (struct render_offers){0};
    json_array_foreach(json_object_get(map, "peers"), i, peer)
        json_array_foreach(json_object_get(peer, "devices"), k, device)
    {
        if (!blender_read(field_text(device, "name", ""), &b)) continue;
        for (int d = RENDER_CPU; d < RENDER_DEVICES; d++)
            if (b.computes[d]) add_offer(o, &b, (enum render_device)d, field_text(peer, "name", "?"));
    }
}

// The version that most peers have; of several, the newest.
static void choose(struct render_offers *offers, const struct render_wanted *w)
{
    for (size_t i = 0; i < offers->count; i++) {
        const struct render_offer *o = &offers->list[i], *best = offers->best;
        if (o->device != w->device) continue;
        offers->other = o;
        if (render_version_compare(o->version, w->wrote) < 0) continue;
        if (w->made_by[0] && strcmp(w->made_by, o->version) != 0) continue;
        if (!best || o->peers > best->peers ||
            (o->peers == best->peers && render_version_compare(o->version, best->version) > 0))
            offers->best = o;
    }
}

// A member hasn't answered; names of those that are searching for their Blender, "" for none.
static bool is_silent(const json_t *map, char seeks[NAME_SIZE])
{
    size_t i, k;
    json_t *peer, *device;
    bool silent = false;
    seeks[0] = 0;
    json_array_foreach(json_object_get(map, "peers"), i, peer)
    {
        if (strcmp(field_text(peer, "state", ""), "alive") != 0) continue;
        silent |= !field_true(peer, "answered");
        json_array_foreach(json_object_get(peer, "devices"), k, device)
        {
            if (strcmp(field_text(device, "name", ""), BLENDER_SOUGHT) == 0)
                snprintf(seeks, NAME_SIZE, "%s", field_text(peer, "name", "?"));
        }
    }
    return silent;
}

int render_offers_ask(struct call *call, const struct render_wanted *wanted, struct render_offers *offers)
{
    char seeks[NAME_SIZE];
    bool told = false;
    *offers = (struct render_offers){0};
    for (int turn = 0, turns = MAP_TURNS; turn < turns; turn++) {
        json_t *map;
        const int status = client_ask(call, "map", json_pack("{s:i}", "patience_ms", MAP_MS), CLIENT_PATIENCE_MS, &map);
        if (!map) return status;
        list_offers(map, offers);
        choose(offers, wanted);
        const bool silent = is_silent(map, seeks);
        json_decref(map);
        turns = seeks[0] ? MAP_SEEKING : offers->count ? MAP_OTHERS : MAP_TURNS;
        if (offers->best || (!silent && !seeks[0] && (offers->count || turn >= MAP_QUIET))) break;
        if (seeks[0] && !told) output_note(&call->out, "%s still starts its Blender; waiting for it.", seeks);
        told |= seeks[0] != 0;
        if (!silent) usleep(QUIET_US);
    }
    return 0;
}
