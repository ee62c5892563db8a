#include "node/atlas/total.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "core/text.h"

// As the peers of a snapshot.
static int by_place(const void *a, const void *b)
{
    const struct atlas_share *x = a, *y = b;
    int order = strcmp(x->site, y->site);
    if (!order) order = (x->host > y->host) - (x->host < y->host);
    if (!order) order = strverscmp(x->name, y->name);
    return order ? order : id_compare(&x->id, &y->id);
}

static int by_destination(const void *a, const void *b)
{
    return strcmp(((const struct atlas_crossing *)a)->to, ((const struct atlas_crossing *)b)->to);
}

// A member's text may be cut inside a character.
static json_t *text_json(const char *text)
{
    char copy[ATLAS_NAME_MAX + 1];
    snprintf(copy, sizeof copy, "%s", text);
    text_mend(copy);
    return json_string(copy);
}

static json_t *text_or_null(json_t *text)
{
    if (json_is_string(text)) return text;
    json_decref(text);
    return json_null();
}

static json_int_t parts_of(const struct atlas_share *shares, uint32_t count)
{
    json_int_t parts = 0;
    for (uint32_t i = 0; i < count; i++) parts += shares[i].parts;
    return parts;
}

// Adds `parts` and `subtotal` to the node of these shares.
static json_t *with_sums(json_t *node, const struct atlas_total *t, const struct atlas_share *shares, uint32_t count)
{
    json_object_set_new(node, "parts", json_integer(parts_of(shares, count)));
    json_object_set_new(node, "subtotal",
                        text_or_null(t->subtotal_text ? t->subtotal_text(t->context, shares, count) : NULL));
    return node;
}

static json_t *host_json(const struct atlas_total *t, const struct atlas_share *shares, uint32_t count)
{
    char host[20], id[2 * CORE_ID_SIZE + 1];
    json_t *members = json_array();
    for (const struct atlas_share *s = shares; s < shares + count; s++) {
        hex_encode(id, s->id.bytes, CORE_ID_SIZE);
        json_t *member = json_pack("{s:s, s:o, s:b}", "id", id, "name", text_json(s->name), "answered", s->answered);
        json_array_append_new(members, with_sums(member, t, s, 1));
    }
    snprintf(host, sizeof host, "%016" PRIx64, shares->host);
    return with_sums(json_pack("{s:s, s:o}", "host", host, "members", members), t, shares, count);
}

static json_t *site_json(const struct atlas_total *t, const struct atlas_share *shares, uint32_t count)
{
    json_t *hosts = json_array(), *sent = json_array();
    bool is_partial = false;
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && shares[end].host == shares[first].host) is_partial |= !shares[end++].has_counted;
        json_array_append_new(hosts, host_json(t, shares + first, end - first));
    }
    for (uint32_t i = 0; i < t->crossing_count; i++) {
        const struct atlas_crossing *c = &t->crossings[i];
        if (strcmp(c->from, shares->site) != 0) continue;
        json_array_append_new(sent, json_pack("{s:o, s:I}", "site", text_json(c->to), "bytes", (json_int_t)c->bytes));
    }
    json_t *site = json_pack("{s:o, s:o, s:b, s:o}", "site", text_json(shares->site), "sent", sent, "sent_is_partial",
                             is_partial, "hosts", hosts);
    return with_sums(site, t, shares, count);
}

json_t *atlas_total_json(struct atlas_total *t)
{
    json_t *sites = json_array();
    if (t->share_count) qsort(t->shares, t->share_count, sizeof *t->shares, by_place);
    if (t->crossing_count) qsort(t->crossings, t->crossing_count, sizeof *t->crossings, by_destination);
    for (uint32_t first = 0, end = 0; first < t->share_count; first = end) {
        while (end < t->share_count && strcmp(t->shares[end].site, t->shares[first].site) == 0) end++;
        json_array_append_new(sites, site_json(t, t->shares + first, end - first));
    }
    return json_pack("{s:o, s:s, s:I, s:o, s:b, s:b, s:o}", "of", text_json(t->title), "unit", t->unit, "parts",
                     parts_of(t->shares, t->share_count), "value",
                     text_or_null(t->value ? json_string(t->value) : NULL), "inconsistent", t->is_inconsistent,
                     "bytes_span_rounds", t->bytes_span_rounds, "sites", sites);
}
