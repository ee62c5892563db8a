#include "llm/tools/hub/mesh.h"

#include <stdio.h>
#include <string.h>

#include "tools/cli/client.h"

enum { NAMED = 5 };  // of more, so many are counted

// "ben, carl and dora", or "ben, carl, dora, emil and 9 others"; `word` is "and " or "or ".
static void list_names(const json_t *names, const char *word, char out[HUB_NAMES_SIZE])
{
    const size_t count = json_array_size(names), named = count > NAMED ? NAMED - 1 : count;
    size_t size = 0;
    out[0] = 0;
    for (size_t i = 0; i < named && size < HUB_NAMES_SIZE; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        size += (size_t)snprintf(out + size, HUB_NAMES_SIZE - size, "%s%s%s%.32s", i && i + 1 < count ? ", " : "",
                                 i && i + 1 == count ? " " : "", i && i + 1 == count ? word : "", name ? name : "?");
    }
    if (count > named && size < HUB_NAMES_SIZE)
        snprintf(out + size, HUB_NAMES_SIZE - size, " %s%s%zu others", word, word[0] == 'o' ? "one of " : "",
                 count - named);
}

static void add_rooms(const json_t *members, struct hub_mesh *out)
{
    const json_t *m;
    json_t *others = json_array();
    size_t i;
    uint64_t all = 0;
    json_array_foreach(members, i, m)
    {
        const double bytes = field_number(m, "memory_bytes", 0);
        if (!(bytes > 0 && bytes < 0x1p60)) continue;
        all += (uint64_t)bytes;
        if (json_is_true(json_object_get(m, "self")))
            out->own = (uint64_t)bytes;
        else
            json_array_append(others, json_object_get(m, "name"));
    }
    if (all > out->own) out->all = all;
    list_names(others, "and ", out->others);
    json_decref(others);
}

int hub_mesh_look(struct call *call, struct hub_mesh *out)
{
    json_t *status;
    const int failed = client_ask(call, "status", NULL, CLIENT_PATIENCE_MS, &status);
    const double bytes = field_number(status, "answer_memory_bytes", 0);
    *out = (struct hub_mesh){0};
    out->own = out->all = bytes > 0 ? (uint64_t)bytes : UINT64_MAX;
    json_decref(status);
    if (failed) return failed;
    // A daemon that was started before an upgrade can't ask the others.
    json_t *rooms = client_ask_quietly(call->home, "serve_room", NULL, CLIENT_PATIENCE_MS);
    if (rooms && out->own != UINT64_MAX) add_rooms(json_object_get(rooms, "members"), out);
    json_decref(rooms);
    return 0;
}

static void tell_copies(const struct call *call, uint64_t bytes)
{
    char names[HUB_NAMES_SIZE];
    json_t *places = client_ask_quietly(call->home, "store_places", json_pack("{s:I}", "bytes", (json_int_t)bytes),
                                        CLIENT_PATIENCE_MS);
    const json_t *members = json_object_get(places, "members");
    list_names(members, "or ", names);
    if (names[0])
        output_note(&call->out, "This peer keeps it, and soon %s too.", names);
    else
        output_note(&call->out, "This peer keeps it.");
    json_decref(places);
}

void hub_mesh_tell(const struct call *call, const struct hub_mesh *m, uint64_t bytes)
{
    char own[TEXT_SIZE], all[TEXT_SIZE];
    tell_copies(call, bytes);
    if (m->own == UINT64_MAX) return;
    text_bytes(own, (double)m->own);
    text_bytes(all, (double)m->all);
    if (bytes <= m->own)
        output_note(&call->out, "It fits the %s that this peer has for models.", own);
    else if (bytes <= m->all)
        output_note(&call->out,
                    "It needs more than the %s that this peer has for models, and fits the %s that it has together "
                    "with %s: 'mycel serve' lays its layers on several.",
                    own, all, m->others);
    else
        output_note(&call->out,
                    "It needs more than the %s that this peer has for models%s%s; the rest is read from disks.", all,
                    m->others[0] ? " together with " : "", m->others);
}
