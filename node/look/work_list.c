#include "node/look/work_list.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "core/json_values.h"
#include "core/text.h"
#include "node/control/names.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/protocol.h"

enum { TEXT_MAX = 512 };

static const struct {
    const char *name, *unit;
} kinds[WORK_KINDS] = {
    [WORK_OF_TASK] = {"task", "part"},   [WORK_OF_KERNEL] = {"kernel", "part"},    [WORK_OF_LOOP] = {"loop", "step"},
    [WORK_OF_CALLS] = {"calls", "call"}, [WORK_OF_GROUP] = {"group", "operation"}, [WORK_OF_RUN] = {"run", "round"},
    [WORK_OF_RANKS] = {"ranks", "step"}};

static const char *const states[] = {"running", "waiting", "paused", "idle", "ready"};

const char *work_kind_name(enum work_item_kind kind)
{
    return kind < WORK_KINDS ? kinds[kind].name : NULL;
}

enum work_item_kind work_kind_of(const char *name)
{
    for (enum work_item_kind kind = WORK_OF_TASK; name && kind < WORK_KINDS; kind++)
        if (strcmp(kinds[kind].name, name) == 0) return kind;
    return 0;
}

void work_title_of_process(int32_t pid, char out[WORK_TITLE_SIZE])
{
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/cmdline", pid);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? -1 : read(fd, out, WORK_TITLE_SIZE - 1);
    if (fd >= 0) close(fd);
    out[size > 0 ? size : 0] = 0;
    const char *slash = strrchr(out, '/');  // in the first word, which a zero still ends
    for (ssize_t i = 0; i + 1 < size; i++)
        if ((uint8_t)out[i] < ' ') out[i] = ' ';
    if (slash) memmove(out, slash + 1, strlen(slash));
    text_mend(out);
}

// ---- rows ----

static json_t *line_json(const char *text)
{
    char line[TEXT_MAX];
    snprintf(line, sizeof line, "%s", text ? text : "");
    for (char *c = line; (c = strpbrk(c, "\n\r\t"));) *c = ' ';
    text_mend(line);
    return json_string(line);
}

static json_t *count_json(bool known, uint64_t count)
{
    return known ? json_integer((json_int_t)(count & INT64_MAX)) : json_null();
}

static json_t *reason_json(const struct work_item *item)
{
    if (!item->cause) return json_null();
    return json_pack("{s:o, s:o}", "cause", line_json(item->cause), "remedy", line_json(item->remedy));
}

static json_t *item_json(const struct work_parts *p, const struct work_item *item, const char *id)
{
    char name[64];
    const bool runs = item->state == WORK_RUNNING;
    json_t *o = json_pack("{s:s, s:s, s:s, s:o, s:s?, s:o, s:b, s:o}", "kind", kinds[item->kind].name, "id", id,
                          "state", states[item->state], "title", line_json(item->title), "by",
                          item->owner ? member_name(p->protocol->peer, item->owner, name) : NULL, "by_id",
                          item->owner ? json_id(item->owner) : json_null(), "own",
                          item->owner && id_equal(item->owner, &p->self->key.id), "created",
                          item->created_s ? json_time(item->created_s) : json_null());
    json_object_update_new(o,
                           json_pack("{s:s, s:o, s:o, s:o, s:o}", "unit", kinds[item->kind].unit, "done",
                                     count_json(item->partial ? item->is_told : !item->uncounted, item->done), "total",
                                     count_json(item->total, item->total), "failed", count_json(true, item->failed),
                                     "left_s", runs && item->left_s > 0 ? json_number(item->left_s) : json_null()));
    if (item->progress) json_object_set(o, "progress", item->progress);
    json_object_set_new(o, "waiting", runs ? json_null() : reason_json(item));
    json_object_set_new(o, "cancel",
                        item->cancel_verb ? json_pack("{s:s, s:s}", "verb", item->cancel_verb, item->cancel_field, id)
                                          : json_null());
    return o;
}

json_t *work_list_find(const struct work_list *l, const uint8_t *id)
{
    char key[2 * WORK_ID_SIZE + 1];
    hex_encode(key, id, WORK_ID_SIZE);
    json_t *row = json_object_get(l->by_id, key);
    return json_is_object(row) ? row : NULL;
}

void work_list_add(struct work_list *l, const struct work_item *item)
{
    char id[2 * CORE_HASH_SIZE + 1], key[2 * WORK_ID_SIZE + 1];
    check(work_kind_name(item->kind) && item->id.size >= WORK_ID_SIZE && item->id.size <= CORE_HASH_SIZE);
    hex_encode(id, item->id.data, item->id.size);
    hex_encode(key, item->id.data, WORK_ID_SIZE);
    l->row = work_list_find(l, item->id.data);
    const bool is_outranked = item->state != WORK_RUNNING && json_object_get(l->places, id);
    if (l->row && !item->partial && !is_outranked) json_object_update_new(l->row, item_json(l->parts, item, id));
    if (l->row) return;
    const bool was_counted = json_object_get(l->by_id, key);
    if (item->state != WORK_RUNNING && (was_counted || l->resting++ >= l->resting_max)) {
        json_object_set_new(l->by_id, key, json_true());
        return;
    }
    json_t *row = item_json(l->parts, item, id);
    json_object_update_new(row, json_pack("{s:[], s:i, s:i, s:n}", "hosts", "host_count", 0, "busy", 0, "busy_here"));
    if (json_array_append_new(l->rows, row) == 0 && json_object_set(l->by_id, key, row) == 0) l->row = row;
}

static void add_to(json_t *row, const char *key, json_int_t more)
{
    json_t *sum = json_object_get(row, key);
    json_integer_set(sum, json_integer_value(sum) + more);
}

void work_list_host(struct work_list *l, const struct core_id *member, uint32_t busy)
{
    char name[64], id[2 * CORE_ID_SIZE + 1], key[2 * WORK_ID_SIZE + sizeof id];
    if (!l->row) return;
    hex_encode(id, member->bytes, CORE_ID_SIZE);
    snprintf(key, sizeof key, "%.*s%s", 2 * WORK_ID_SIZE, json_string_value(json_object_get(l->row, "id")), id);
    if (json_object_get(l->by_id, key)) return;
    json_object_set_new(l->by_id, key, json_true());
    add_to(l->row, "host_count", 1);
    add_to(l->row, "busy", busy);
    if (id_equal(member, &l->parts->self->key.id)) json_object_set_new(l->row, "busy_here", json_integer(busy));
    json_t *hosts = json_object_get(l->row, "hosts");
    if (json_array_size(hosts) == WORK_HOSTS_MAX) return;
    json_array_append_new(hosts,
                          json_pack("{s:s, s:s, s:I}", "peer", member_name(l->parts->protocol->peer, member, name),
                                    "id", id, "busy", (json_int_t)busy));
}

// The first place replaces the figure that the host's load has told.
void work_list_place(struct work_list *l, const struct core_id *member, uint32_t busy)
{
    char id[2 * CORE_ID_SIZE + 1];
    if (!l->row) return;
    const char *row_id = json_string_value(json_object_get(l->row, "id"));
    if (!json_object_get(l->places, row_id)) json_object_set_new(l->places, row_id, json_object());
    json_t *places = json_object_get(l->places, row_id), *hosts = json_object_get(l->row, "hosts");
    hex_encode(id, member->bytes, CORE_ID_SIZE);
    const json_int_t sum = json_integer_value(json_object_get(places, id)) + busy;
    json_object_set_new(places, id, json_integer(sum));
    work_list_host(l, member, 0);
    json_int_t more = busy;
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        json_t *host = json_array_get(hosts, i);
        if (strcmp(json_string_value(json_object_get(host, "id")), id) != 0) continue;
        more = sum - json_integer_value(json_object_get(host, "busy"));
        json_object_set_new(host, "busy", json_integer(sum));
    }
    add_to(l->row, "busy", more);
    if (id_equal(member, &l->parts->self->key.id)) json_object_set_new(l->row, "busy_here", json_integer(sum));
}

// One job's steps say nothing about the sweep.
void work_list_sweep(struct work_list *l, json_t *counts)
{
    if (!l->row || !json_is_object(counts)) return;
    json_object_set(l->row, "sweep", counts);
    json_object_del(l->row, "progress");
    json_object_set_new(l->row, "left_s", json_null());
}

bool work_list_has_room(const struct work_list *l)
{
    return l->resting < l->resting_max;
}

void work_list_omit(struct work_list *l, uint32_t count)
{
    check(!count || !work_list_has_room(l));
    l->resting += count;
}

// ---- the list ----

struct work_list work_list_open(const struct work_parts *p, uint32_t resting_max)
{
    return (struct work_list){
        .parts = p, .rows = json_array(), .by_id = json_object(), .places = json_object(), .resting_max = resting_max};
}

static void close_list(struct work_list *l)
{
    json_decref(l->rows);
    json_decref(l->by_id);
    json_decref(l->places);
    l->rows = l->by_id = l->places = l->row = NULL;
}

uint32_t work_list_omitted(const struct work_list *l)
{
    return l->unlisted + (l->resting > l->resting_max ? l->resting - l->resting_max : 0);
}

struct work_list work_list_for_jobs(const struct work_list *l)
{
    check(l->is_folded && l->queued <= WORK_QUEUED_MAX);
    return work_list_open(l->parts, MIN(WORK_RESTING_MAX, WORK_QUEUED_MAX - l->queued));
}

void work_list_add_queue(struct work_list *l, const struct work_item *item, uint32_t waiting, struct work_list *jobs)
{
    size_t listed = json_array_size(jobs->rows);
    while (l->queued + listed > WORK_QUEUED_MAX) json_array_remove(jobs->rows, --listed);
    l->queued += (uint32_t)listed;
    check(listed <= item->total);
    work_list_add(l, item);
    if (l->row)
        json_object_update_new(l->row, json_pack("{s:s, s:s, s:o, s:i, s:O, s:i}", "kind", "queue", "unit", "job",
                                                 "waiting", reason_json(item), "jobs_waiting", (int)waiting, "work",
                                                 jobs->rows, "work_omitted", (int)(item->total - listed)));
    close_list(jobs);
}

static const char *text_of(const json_t *row, const char *key)
{
    const char *text = json_string_value(json_object_get(row, key));
    return text ? text : "";
}

int64_t work_row_time(const json_t *row, const char *key)
{
    struct tm parts = {0};
    return strptime(text_of(row, key), "%Y-%m-%dT%H:%M:%SZ", &parts) ? MAX(timegm(&parts), 0) : 0;
}

// Work that takes turns with other work keeps its place.
static bool has_begun(const json_t *row)
{
    const bool was_running =
        strcmp(text_of(row, "state"), "waiting") == 0 && json_integer_value(json_object_get(row, "done"));
    return was_running || strcmp(text_of(row, "state"), "running") == 0;
}

static int by_state_and_age(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    const int rests = has_begun(y) - has_begun(x);
    const int younger = strcmp(text_of(x, "created"), text_of(y, "created"));
    return rests ? rests : younger ? younger : strcmp(text_of(x, "id"), text_of(y, "id"));
}

json_t *work_list_finish(struct work_list *l)
{
    const size_t count = json_array_size(l->rows);
    json_t **rows = calloc(count + 1, sizeof(json_t *)), *sorted = json_array();
    for (size_t i = 0; rows && i < count; i++) rows[i] = json_array_get(l->rows, i);
    if (rows) qsort(rows, count, sizeof(json_t *), by_state_and_age);
    for (size_t i = 0; rows && i < count; i++) json_array_append(sorted, rows[i]);
    free(rows);
    close_list(l);
    return sorted;
}

static json_t *ask_drivers(struct work_list *l)
{
    DRIVERS_EACH(l->parts->drivers, list_work, row->list_work(own, l));
    return work_list_finish(l);
}

json_t *work_list_json(const struct work_parts *p)
{
    struct work_list l = work_list_open(p, WORK_RESTING_MAX);
    return ask_drivers(&l);
}

// Sets `work` and `work_omitted`. True: there is a long queue.
static bool report_form(const struct work_parts *p, bool is_folded, json_t *out)
{
    struct work_list l = work_list_open(p, WORK_RESTING_MAX);
    l.is_folded = is_folded;
    json_object_set_new(out, "work", ask_drivers(&l));
    json_object_set_new(out, "work_omitted", json_integer(work_list_omitted(&l)));
    return l.has_long_queue;
}

void work_list_report(const struct work_parts *p, json_t *status)
{
    const bool has_long_queue = report_form(p, false, status);
    json_t *folded = has_long_queue ? json_object() : json_null();
    if (has_long_queue) (void)report_form(p, true, folded);
    json_object_set_new(status, "folded", folded);
}
