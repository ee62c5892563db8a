#include "node/look/member_account.h"

#include <string.h>

#include "core/json_values.h"
#include "gossip/reduce/aggregate.h"

// More than any member sends.
#define ROUTE_BYTES_MAX (INT64_C(1) << 50)

void member_account_add_route(struct member_account *c, struct sum_route route)
{
    if (c->route_count < ACCOUNT_ROUTES_MAX)
        c->routes[c->route_count++] = route;
    else
        c->is_partial = true;
}

json_t *member_account_json(const struct member_account *c)
{
    char digits[2 * SUBTOTAL_BYTES_MAX + 1];
    json_t *sent = json_array();
    hex_encode(digits, c->subtotal.bytes, c->subtotal.size);
    for (const struct sum_route *r = c->routes; r < c->routes + c->route_count; r++)
        json_array_append_new(sent, json_pack("{s:o, s:I}", "to", json_id(&r->to), "bytes", (json_int_t)r->bytes));
    return json_pack("{s:I, s:s, s:o, s:b, s:I}", "parts", (json_int_t)c->subtotal.parts, "subtotal", digits, "sent",
                     sent, "partial", c->is_partial, "since_s", (json_int_t)c->since_s);
}

static bool read_subtotal(const json_t *json, struct subtotal *s)
{
    const char *digits = json_string_value(json_object_get(json, "subtotal"));
    const json_int_t parts = json_integer_value(json_object_get(json, "parts"));
    if (!digits || strlen(digits) > 2 * (size_t)SUBTOTAL_BYTES_MAX || parts < 0 || parts > UINT32_MAX) return false;
    uint32_t parts_inside;
    s->parts = (uint32_t)parts;
    s->size = (uint16_t)(strlen(digits) / 2);
    return !s->size || (hex_decode(s->bytes, s->size, digits) && aggregate_valid(subtotal_bytes(s), &parts_inside));
}

bool member_account_read(const json_t *json, struct member_account *c)
{
    const json_t *sent = json_object_get(json, "sent"), *item;
    size_t i;
    c->route_count = 0;
    c->is_partial = json_is_true(json_object_get(json, "partial"));
    c->since_s = (uint64_t)json_integer_value(json_object_get(json, "since_s"));
    if (!json_is_array(sent) || !read_subtotal(json, &c->subtotal)) return false;
    json_array_foreach(sent, i, item)
    {
        const char *to = json_string_value(json_object_get(item, "to"));
        const json_int_t bytes = json_integer_value(json_object_get(item, "bytes"));
        struct sum_route route = {.bytes = (uint64_t)bytes};
        if (!to || !hex_decode(route.to.bytes, CORE_ID_SIZE, to) || bytes < 0 || bytes > ROUTE_BYTES_MAX) return false;
        member_account_add_route(c, route);
    }
    return true;
}
