#include "tools/doctor/bundle_filter.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

// Both are words separated by spaces.
struct allowed {
    const char *places, *fields;
};

// Fields of answers, by the field or part that contains them. Their texts are the program's own, or describe hardware.
static const struct allowed answer_fields[] = {
    {"checks problems", "check state trouble"},
    {"status.json", "fault_model role version state reached bulk_reached device disk"},
    {"peers", "role state path link devices version"},
    {"lan find port_map seeds", "why state by ports"},
    {"resting", "why"},
    {"lending", "why watched"},
    {"lanes devices", "name device model state doing cpus why image driver pci"},
    {"machine nodes kinds pci wsl", "model cpus name vendor driver address network"},
    {"peer limits", "gpus services"},
    {"runs", "state stage profile"},
    {"waiting failure", "error cause remedy"},
    {"tasks served servers computes council", "state act"},
    {"version.json libraries", "version commit build kernels system kernel zmq sodium msgpack hwloc jansson"},
    {"conf.json", "key from"},
    {"settings", "cpus memory gpus share disk store lend lend-share lend-gpu when rest http upload download relay "
                 "no-lan show map-port fault-model log-format detach quiet verbose"},
};

// Troubles whose cause and remedy go in: their placeholders are numbers, system errors, and what has a stand-in.
static const char troubles[] =
    "daemon-starved cpu-starved "
    "home-none home-closed home-open home-damaged key-open key-twice certificate-expired certificate-expiring "
    "cluster-expiring cluster-expired cluster-rotated steward-replaced "
    "certificate-revoked certificate-disputed certificate-other daemon-none daemon-stopped daemon-disk "
    "daemon-silent daemon-apart port-in-use port-not-here port-forbidden port-closed address-closed bulk-closed "
    "gateway-refuses dht-silent wsl-apart clock-off clock-differs clock-peer clock-behind mesh-wrong mesh-stranger "
    "mesh-alone stewards-few "
    "mesh-nobody mesh-split mesh-older mesh-newer mesh-release mesh-offline member-expired member-dead member-suspect "
    "member-slow lend-shared "
    "lend-namesake lend-damaged founder-alone founder-missed founder-away run-stalled run-unfit disk-full "
    "disk-refuses disk-low limit-reached limit-files files-used-up limit-locked limit-memory limit-cpus sandbox-none "
    "task-left-out device-lost "
    "driver-broken driver-forbidden driver-missing driver-silent ";

// Fields of events, by the event's name or its first part.
static const struct allowed event_fields[] = {
    {"link admission gossip lan port_map", "why what type state by"},
    {"device", "device name image why from work"},
    {"disk store fetch", "what why how"},
    {"round", "stage state what why"},
    {"node", "from_outside updates"},
    {"run.failed peer.rests seat.left serve.moves task.lends", "why blender"},
    {"problem.advertise problem.files problem.group_work problem.heirs problem.journal problem.sandbox problem.store "
     "problem.work",
     "why"},
};

// Fields of events that users name. A text log doesn't show whether 4711 is a number or such a name.
static const char named_fields[] = "who name model program";

static const char lower_case[] = "abcdefghijklmnopqrstuvwxyz0123456789_.";

static bool has_word(const char *list, const char *word, size_t size)
{
    for (const char *at = list; *at; at += strspn(at, " ")) {
        const size_t length = strcspn(at, " ");
        if (length == size && memcmp(at, word, size) == 0) return true;
        at += length;
    }
    return false;
}

static bool is_listed(const char *list, const char *word)
{
    return word && has_word(list, word, strlen(word));
}

static bool consists_of(const char *text, const char *characters)
{
    return *text && !text[strspn(text, characters)];
}

// 2026-11-23T14:46:25Z, also with a fraction of a second.
static bool is_time(const char *text)
{
    int size = 0;
    (void)sscanf(text, "%*4[0-9]-%*2[0-9]-%*2[0-9]T%*2[0-9]:%*2[0-9]:%*6[0-9.]Z%n", &size);
    return size && !text[size];
}

// The caller frees the result.
static char *filter_text(struct stand_ins *s, const char *text, bool allowed)
{
    return allowed || !*text || is_time(text) ? stand_ins_text(s, text) : stand_ins_whole(s, text);
}

// Filters a text, or the texts of an array.
static void filter_value(struct stand_ins *s, json_t *value, bool allowed)
{
    size_t i;
    json_t *item;
    json_array_foreach(value, i, item) filter_value(s, item, allowed);
    if (!json_is_string(value)) return;
    char *text = filter_text(s, json_string_value(value), allowed);
    check(json_string_set(value, text) == 0);
    free(text);
}

// ---- answers ----

static bool answer_allows(const char *place, const char *field)
{
    for (size_t i = 0; i < sizeof answer_fields / sizeof *answer_fields; i++)
        if (is_listed(answer_fields[i].places, place) && is_listed(answer_fields[i].fields, field)) return true;
    return false;
}

// Decides the fields that depend on a neighbour: a setting's value by its key, a check's sentences by its trouble.
static bool neighbour_allows(const char *place, const json_t *object, const char *field)
{
    const json_t *trouble = json_object_get(object, "trouble");
    if (strcmp(place, "conf.json") == 0)
        return strcmp(field, "value") == 0 &&
               answer_allows("settings", json_string_value(json_object_get(object, "key")));
    return is_listed("checks problems", place) && is_listed("cause remedy", field) &&
           (json_is_null(trouble) || is_listed(troubles, json_string_value(trouble)));
}

void bundle_filter_json(struct stand_ins *s, const char *part, json_t *json)
{
    size_t i;
    const char *field;
    json_t *item;
    json_array_foreach(json, i, item) bundle_filter_json(s, part, item);
    json_object_foreach(json, field, item)
    {
        filter_value(s, item, answer_allows(part, field) || neighbour_allows(part, json, field));
        bundle_filter_json(s, field, item);
    }
}

// ---- the log ----

static bool event_allows(const char *event, const char *field)
{
    for (size_t i = 0; i < sizeof event_fields / sizeof *event_fields; i++) {
        const struct allowed *row = &event_fields[i];
        if ((is_listed(row->places, event) || has_word(row->places, event, strcspn(event, "."))) &&
            is_listed(row->fields, field))
            return true;
    }
    return false;
}

static bool is_event(const char *name)
{
    return name && consists_of(name, lower_case) && strchr(name, '.');
}

static bool write_json_event(struct stand_ins *s, const char *line, FILE *out)
{
    json_t *o = json_loads(line, 0, NULL), *value;
    const char *event = json_string_value(json_object_get(o, "event")), *field;
    const bool good = is_event(event);
    json_object_foreach(o, field, value)
    {
        if (good && strcmp(field, "event") != 0) filter_value(s, value, event_allows(event, field));
    }
    if (good) check(json_dumpf(o, out, JSON_COMPACT) == 0);
    json_decref(o);
    return good;
}

// Cuts the next value off `*rest`: a word, or a text in quotes, which are dropped.
static char *cut_value(char **rest, bool *quoted)
{
    *quoted = **rest == '"';
    if (!*quoted) return strsep(rest, " ");
    char *value = *rest + 1, *end = value;
    while (*end && *end != '"') end += end[0] == '\\' && end[1] ? 2 : 1;
    *rest = *end && end[1] ? end + 2 : NULL;
    *end = '\0';
    return value;
}

// "TIME EVENT KEY=VALUE KEY=VALUE"
static bool write_text_event(struct stand_ins *s, char *line, FILE *out)
{
    const char *time = strsep(&line, " "), *event = strsep(&line, " ");
    if (!is_time(time) || !is_event(event)) return false;
    fprintf(out, "%s %s", time, event);
    while (line) {
        bool quoted;
        const char *field = strsep(&line, "=");
        if (!line || !consists_of(field, lower_case)) break;
        const char *value = cut_value(&line, &quoted);
        char *end;
        (void)strtod(value, &end);
        const bool number = !*end && consists_of(value, "0123456789.e+-") && !is_listed(named_fields, field);
        char *text = filter_text(s, value, (number && !quoted) || event_allows(event, field));
        fprintf(out, quoted ? " %s=\"%s\"" : " %s=%s", field, text);
        free(text);
    }
    return true;
}

char *bundle_filter_log(struct stand_ins *s, const char *log)
{
    static const char failed_check[] = "mycel: check failed: ";
    char *copy = strdup(log), *rest = copy, *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    check(copy && out);
    for (char *line; (line = strsep(&rest, "\n"));) {
        if (!*line) continue;
        if (strncmp(line, failed_check, sizeof failed_check - 1) == 0) {
            char *kept = stand_ins_text(s, line);
            fputs(kept, out);
            free(kept);
        } else if (!(line[0] == '{' ? write_json_event(s, line, out) : write_text_event(s, line, out))) {
            fputs("(a line that is no event)", out);
        }
        fputc('\n', out);
    }
    check(fclose(out) == 0);
    free(copy);
    return text;
}
