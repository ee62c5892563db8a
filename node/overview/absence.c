#include "node/overview/absence.h"

#include <stdbool.h>
#include <string.h>

struct absence {
    const char *why, *cause, *remedy;  // `why` NULL: it trains
};

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return strcmp(text_of(object, key), text) == 0;
}

static json_int_t number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool has_name(const json_t *names, const json_t *member)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_array_get(names, i), json_object_get(member, "name"))) return true;
    return false;
}

const json_t *absence_find(const json_t *list, const json_t *member)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (has_text(json_array_get(list, i), "id", text_of(member, "id"))) return json_array_get(list, i);
    return NULL;
}

// The first that fails, or else the first.
static const json_t *worst_problem(const json_t *member)
{
    const json_t *problems = json_object_get(member, "problems");
    for (size_t i = 0; i < json_array_size(problems); i++)
        if (has_text(json_array_get(problems, i), "state", "fail")) return json_array_get(problems, i);
    return json_array_get(problems, 0);
}

static struct absence absence_of(const json_t *run, const json_t *member)
{
    const json_t *slot = absence_find(json_object_get(run, "slots"), member), *problem = worst_problem(member);
    const json_t *liar = absence_find(json_object_get(run, "liars"), member);
    if (has_text(member, "state", "left")) return (struct absence){0};
    if (liar) return (struct absence){"removed", text_of(liar, "what"), "its owner should run mycel hw --test"};
    if (json_is_true(json_object_get(member, "helper")))
        return (struct absence){"helper", "it is a helper (`--lend none`), which only relays",
                                "its owner can start it with another --lend"};
    if (has_text(member, "health", "not told"))
        return (struct absence){"too old", "it runs another release of mycel",
                                "it joins by itself once both have the same release"};
    if (has_text(member, "health", "absent"))
        return (struct absence){"absent", "it is absent: stopped, or asleep", "it joins again once its peer runs"};
    if (json_is_true(json_object_get(slot, "rests")) || has_name(json_object_get(run, "resting"), member))
        return (struct absence){"resting", "it rests: its owner needs the machine, or lends nothing",
                                "its owner can change that with mycel lend"};
    if (slot && !number_of(slot, "absent") && !has_text(member, "state", "dead")) return (struct absence){0};
    if (problem) return (struct absence){"problem", text_of(problem, "cause"), text_of(problem, "remedy")};
    if (slot)
        return (struct absence){"waiting", "its updates came too late for the latest rounds",
                                "mycel trace shows where its time goes"};
    if (json_is_object(json_object_get(run, "program")))
        return (struct absence){"waiting", "it doesn't run the script, or is still joining",
                                "mycel runs show has its script's state"};
    return (struct absence){"waiting", "it has no slot yet: it is joining, or the run is full",
                            "wait for the next rounds"};
}

json_t *absence_list(const json_t *run, const json_t *members)
{
    json_t *list = json_array();
    if (!has_text(run, "state", "running") && !has_text(run, "state", "waiting")) return list;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const struct absence a = absence_of(run, member);
        if (!a.why) continue;
        json_array_append_new(list, json_pack("{s:O?, s:O?, s:s, s:s, s:s}", "peer", json_object_get(member, "name"),
                                              "id", json_object_get(member, "id"), "why", a.why, "cause", a.cause,
                                              "remedy", a.remedy));
    }
    return list;
}
