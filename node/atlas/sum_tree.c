// Aggregation tree as nested boxes: the total around its sites, their hosts and their members. It is drawn from the
// snapshot's `total` (total.h), which may have any shape.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "node/atlas/boxes.h"
#include "node/atlas/total.h"
#include "core/bytes.h"

enum { SUM_COLUMNS = 56 };  // a longer sum gets lines of its own
enum { SUMS_SIZE = SUM_COLUMNS + 40, NAMES_COLUMNS = 24, HOST_TITLE_SIZE = NAMES_COLUMNS + 24 };

struct drawing {
    struct atlas_boxes *b;
    const struct atlas_snapshot *s;
    const json_t *total;
    bool names_hosts;
    uint32_t cursor;   // the peer that was found last; members come in the order of the peers
    uint32_t lacking;  // members without an answer, or without the subtotal that they should have
};

static const char *text_of(const json_t *node, const char *key)
{
    const char *text = json_string_value(json_object_get(node, key));
    return text ? text : "";
}

// "8 parts, 340211" behind `lead`. Empty if neither is known.
static const char *sums_text(char out[SUMS_SIZE], const struct drawing *d, const char *lead, const json_t *node,
                             const char *key)
{
    const long long parts = json_integer_value(json_object_get(node, "parts"));
    const char *sum = text_of(node, key);
    int used = 0;
    out[0] = 0;
    if (parts <= 0) return out;
    used = snprintf(out, SUMS_SIZE, "%s%lld %.8s%s", lead, parts, text_of(d->total, "unit"), parts == 1 ? "" : "s");
    if (sum[0] && strlen(sum) <= SUM_COLUMNS) snprintf(out + used, SUMS_SIZE - (size_t)used, ", %s", sum);
    return out;
}

// Adds the sum that sums_text has left out: a line for each of a kernel's totals. A longer one goes on in the next
// line, behind a backslash.
static void add_long_sum(const struct drawing *d, uint32_t box, const char *indent, const json_t *node, const char *key)
{
    const char *rest = text_of(node, key);
    if (strlen(rest) <= SUM_COLUMNS) return;
    while (*rest) {
        const size_t whole = strcspn(rest, ","), size = MIN(whole, SUM_COLUMNS);
        atlas_boxes_add(d->b, box, ITEM_LINE, "%s%.*s%s", indent, (int)size, rest, size < whole ? "\\" : "");
        rest += size;
        if (size == whole) rest += strspn(rest, ", ");
    }
}

// 1 + the member's index among the peers; 0: it isn't there.
static uint32_t mark_of(struct drawing *d, const json_t *member)
{
    struct core_id id;
    if (!hex_decode(id.bytes, CORE_ID_SIZE, text_of(member, "id"))) return 0;
    for (uint32_t k = 0; k < d->s->peer_count; k++) {
        const uint32_t i = (d->cursor + k) % d->s->peer_count;
        if (!id_equal(&d->s->peers[i].id, &id)) continue;
        d->cursor = i;
        return i + 1;
    }
    return 0;
}

struct name_list {
    char text[NAMES_COLUMNS + 1];
    uint32_t left_out;
};

static void add_name(struct name_list *l, const char *name)
{
    char label[ATLAS_LABEL_MAX + 1];
    const size_t used = strlen(l->text), size = atlas_label(label, name, ATLAS_LABEL_MAX);
    if (l->left_out || used + strlen(", ") + size > NAMES_COLUMNS)
        l->left_out++;
    else
        snprintf(l->text + used, sizeof l->text - used, "%s%s", used ? ", " : "", label);
}

// "host of p1, p2 +3". It names peers without a share, too, so that a host has one title in all sites and trees.
static void name_host(char title[HOST_TITLE_SIZE], const struct atlas_snapshot *s, const json_t *host)
{
    const uint64_t id = strtoull(text_of(host, "host"), NULL, 16);
    const json_t *members = json_object_get(host, "members");
    struct name_list names = {0};
    for (uint32_t i = 0; id && i < s->peer_count; i++)
        if (s->peers[i].host == id && s->peers[i].state != ATLAS_LEFT) add_name(&names, s->peers[i].name);
    const bool is_in_mesh = names.text[0];
    for (size_t i = 0; !is_in_mesh && i < json_array_size(members); i++)
        add_name(&names, text_of(json_array_get(members, i), "name"));
    if (names.left_out)
        snprintf(title, HOST_TITLE_SIZE, "host of %s +%u", names.text, names.left_out);
    else
        snprintf(title, HOST_TITLE_SIZE, "host of %s", names.text);
}

static void add_host(struct drawing *d, uint32_t site, const json_t *host, bool has_siblings)
{
    char sums[SUMS_SIZE], name[ATLAS_LABEL_MAX + 1];
    const json_t *members = json_object_get(host, "members"), *member;
    const bool has_subtotals =
        text_of(d->total, "value")[0] && !json_is_true(json_object_get(d->total, "inconsistent"));
    const bool adds_up = has_siblings && json_array_size(members) > 1;  // else the line above or below has its sums
    char title[HOST_TITLE_SIZE];
    if (d->names_hosts)
        name_host(title, d->s, host);
    else
        snprintf(title, sizeof title, "host %.6s", text_of(host, "host"));
    const uint32_t box = atlas_boxes_add(d->b, site, ITEM_HOST, "%s%s", title,
                                         adds_up ? sums_text(sums, d, ": ", host, "subtotal") : "");
    if (adds_up) add_long_sum(d, box, "", host, "subtotal");
    size_t i;
    json_array_foreach(members, i, member)
    {
        const bool is_lacking =
            json_is_false(json_object_get(member, "answered")) || (has_subtotals && !text_of(member, "subtotal")[0]);
        d->lacking += is_lacking;
        atlas_label(name, text_of(member, "name"), ATLAS_LABEL_MAX);
        const uint32_t line = atlas_boxes_add(d->b, box, ITEM_LINE, "%s%s%s", name,
                                              sums_text(sums, d, ": ", member, "subtotal"), is_lacking ? " *" : "");
        atlas_boxes_mark(d->b, line, mark_of(d, member));
        add_long_sum(d, box, "    ", member, "subtotal");
    }
}

static void add_traffic(const struct drawing *d, uint32_t box, const json_t *site)
{
    char bytes[ATLAS_LABEL_MAX + 1], name[ATLAS_LABEL_MAX + 1];
    const bool is_partial = json_is_true(json_object_get(site, "sent_is_partial"));
    const bool spans_rounds = json_is_true(json_object_get(d->total, "bytes_span_rounds"));
    const json_t *sent;
    size_t i;
    const bool has_others = json_array_size(json_object_get(d->total, "sites")) > 1;
    if (is_partial && has_others && d->s->total && !json_array_size(json_object_get(site, "sent")))
        atlas_boxes_add(d->b, box, ITEM_LINE, "bytes sent: unknown");
    json_array_foreach(json_object_get(site, "sent"), i, sent)
    {
        atlas_label(name, text_of(sent, "site"), ATLAS_LABEL_MAX);
        atlas_boxes_add(d->b, box, ITEM_LINE, "sent %s%s to %s%s", is_partial ? "at least " : "",
                        atlas_bytes(bytes, json_number_value(json_object_get(sent, "bytes"))),
                        name[0] ? name : "members without a site", spans_rounds ? " in all rounds" : "");
    }
}

static void add_site(struct drawing *d, uint32_t total, const json_t *site)
{
    char sums[SUMS_SIZE], name[ATLAS_LABEL_MAX + 1];
    const json_t *hosts = json_object_get(site, "hosts"), *host;
    const bool has_siblings = json_array_size(json_object_get(d->total, "sites")) > 1;
    uint32_t box = total;
    size_t i;
    atlas_label(name, text_of(site, "site"), ATLAS_LABEL_MAX);
    if (name[0] || has_siblings)
        box = atlas_boxes_add(d->b, total, ITEM_SITE, "%s%s", name[0] ? name : "no site",
                              has_siblings ? sums_text(sums, d, ": ", site, "subtotal") : "");
    if (has_siblings) add_long_sum(d, box, "", site, "subtotal");
    json_array_foreach(hosts, i, host) add_host(d, box, host, json_array_size(hosts) > 1);
    add_traffic(d, box, site);
}

static void add_tree(struct atlas_boxes *b, const struct atlas_snapshot *s, const json_t *total, bool names_hosts)
{
    struct drawing d = {.b = b, .s = s, .total = total, .names_hosts = names_hosts};
    char sums[SUMS_SIZE];
    const json_t *site;
    size_t i;
    atlas_boxes_add(b, ATLAS_ROOT, ITEM_LINE, "aggregation tree of %.60s", text_of(total, "of"));
    const uint32_t box =
        atlas_boxes_add(b, ATLAS_ROOT, ITEM_SOCKET, "total%s", sums_text(sums, &d, ": ", total, "value"));
    add_long_sum(&d, box, "", total, "value");
    json_array_foreach(json_object_get(total, "sites"), i, site) add_site(&d, box, site);
    if (json_is_true(json_object_get(total, "inconsistent")))
        atlas_boxes_add(b, ATLAS_ROOT, ITEM_LINE, "the members' subtotals don't add up to the total, so none is shown");
    if (d.lacking) atlas_boxes_add(b, ATLAS_ROOT, ITEM_LINE, "* no figures from it: it is away, or has restarted");
}

// A snapshot of 1.3 or older has only flows, whose ends are the members. NULL: no memory.
static json_t *total_of_flows(const struct atlas_snapshot *s)
{
    struct atlas_total t = {.title = "the round", .unit = "part", .shares = calloc(s->peer_count, sizeof *t.shares)};
    if (!t.shares) return NULL;
    if (s->of_step) t.title = "the latest step";
    if (s->of_task) t.title = "the task's latest total";
    for (const struct atlas_flow *f = s->flows; f < s->flows + s->flow_count; f++)
        if (!f->run) t.shares[f->from].answered = t.shares[f->to].answered = true;
    for (uint32_t i = 0; i < s->peer_count; i++) {
        if (!t.shares[i].answered) continue;
        struct atlas_share *share = &t.shares[t.share_count++];
        *share = (struct atlas_share){.id = s->peers[i].id, .host = s->peers[i].host, .answered = true};
        memcpy(share->name, s->peers[i].name, sizeof share->name);
        memcpy(share->site, s->peers[i].site, sizeof share->site);
    }
    json_t *total = atlas_total_json(&t);
    free(t.shares);
    return total;
}

void atlas_boxes_sum_tree(struct atlas_boxes *b, const struct atlas_snapshot *s, bool names_hosts)
{
    if (s->total) {
        add_tree(b, s, s->total, names_hosts);
    } else if (s->flow_count && !s->path_of[0] && !s->loop_count) {
        json_t *total = total_of_flows(s);
        b->failed |= !total;
        if (total) add_tree(b, s, total, names_hosts);
        json_decref(total);
    }
}
