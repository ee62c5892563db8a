#include "node/steps/offer_list.h"

#include <string.h>

#include "client/refusal.h"

bool offer_name_take(struct slice text, char name[OFFER_NAME_SIZE])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    memset(name, 0, OFFER_NAME_SIZE);
    if (!text.size || text.size >= OFFER_NAME_SIZE) return false;
    memcpy(name, text.data, text.size);
    return strspn(name, plain) == text.size;
}

void offer_list_write(struct writer *w, const struct offer_list *list)
{
    for (const struct offer_row *row = list->of; row < list->of + list->count; row++) {
        write_slice(w, (struct slice){(const uint8_t *)row->name, strlen(row->name)});
        write_u8(w, (uint8_t)row->state);
        write_u64(w, row->bytes);
        write_u64(w, row->version);
    }
}

bool offer_list_read(struct slice bytes, struct offer_list *list)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    for (list->count = 0; r.at < r.size; list->count++) {
        struct offer_row *row = list->of + list->count;
        if (list->count == OFFERS_MAX || !offer_name_take(read_slice(&r, OFFER_NAME_SIZE), row->name)) return false;
        row->state = read_u8(&r);
        row->bytes = read_u64(&r);
        row->version = read_u64(&r);
        if (r.failed || row->state >= OFFER_ABSENT || row->bytes > INT64_MAX) return false;
        if (list->count && strcmp(row[-1].name, row->name) >= 0) return false;
    }
    return true;
}

const char *offer_state_name(enum offer_state state)
{
    static const char *const names[] = {"ready", "changed", "closed", "absent"};
    return names[state];
}

const char *offer_state_why(enum offer_state state)
{
    static const enum task_refusal refusals[] = {[OFFER_CHANGED] = REFUSAL_OFFER_CHANGED,
                                                 [OFFER_CLOSED] = REFUSAL_OFFER_CLOSED,
                                                 [OFFER_ABSENT] = REFUSAL_SILENT};
    return state == OFFER_READY ? NULL : refusal_words(refusals[state]);
}
