#include "core/unicode.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/utf8.h"

struct unicode_form {
    uint32_t first, second, point;
};
struct unicode_letters {
    uint32_t first, last, step;
    int32_t far;
};
#include "core/unicode_classes.inc"
#include "core/unicode_forms.inc"
#include "core/unicode_letters.inc"

enum {
    COMPOSED = sizeof composed / sizeof composed[0],
    SPLIT_ONLY = sizeof split_only / sizeof split_only[0],
    // Korean syllables are composed by arithmetic (the standard's section 3.12).
    SYLLABLES = 0xac00,
    LEADS = 0x1100,
    VOWELS = 0x1161,
    TAILS = 0x11a7,
    LEAD_COUNT = 19,
    VOWEL_COUNT = 21,
    TAIL_COUNT = 28,
    SYLLABLE_COUNT = LEAD_COUNT * VOWEL_COUNT * TAIL_COUNT,
};

// A character of a stretch that is composed anew, in one number that sorts: combining order, place, point.
enum { POINT_BITS = 21, ORDER_SHIFT = 56 };
struct stretch {
    uint64_t *items;
    size_t count, capacity;
};

static int by_point(const void *a, const void *b)
{
    const struct unicode_form *x = a, *y = b;
    return (x->point > y->point) - (x->point < y->point);
}

static int by_pair(const void *a, const void *b)
{
    const struct unicode_form *x = a, *y = b;
    if (x->first != y->first) return x->first < y->first ? -1 : 1;
    return (x->second > y->second) - (x->second < y->second);
}

static int by_value(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static uint32_t run_end(const uint32_t *runs, size_t count, size_t i, unsigned shift)
{
    return i + 1 < count ? runs[i + 1] >> shift : UNICODE_POINTS;
}

struct unicode *unicode_new(void)
{
    struct unicode *u = calloc(1, sizeof *u);
    struct unicode_form *forms = malloc(sizeof composed);
    if (!u || !forms) {
        free(u);
        free(forms);
        return NULL;
    }
    const size_t classes = sizeof class_runs / sizeof class_runs[0], orders = sizeof order_runs / sizeof order_runs[0];
    for (size_t i = 0; i < classes; i++) {
        const uint32_t begin = class_runs[i] >> 4, value = class_runs[i] & 0xf;
        if (value) memset(u->classes + begin, (int)value, run_end(class_runs, classes, i, 4) - begin);
    }
    for (size_t i = 0; i < orders; i++) {
        if (!(order_runs[i] & 0xff)) continue;
        for (uint32_t p = order_runs[i] >> 8; p < run_end(order_runs, orders, i, 8); p++)
            u->classes[p] |= UNICODE_UNSTABLE;
    }
    for (size_t i = 0; i < COMPOSED; i++) u->classes[composed[i].second] |= UNICODE_UNSTABLE;
    for (size_t i = 0; i < SPLIT_ONLY; i++) u->classes[split_only[i].point] |= UNICODE_UNSTABLE;
    for (uint32_t i = 0; i < VOWEL_COUNT; i++) u->classes[VOWELS + i] |= UNICODE_UNSTABLE;
    for (uint32_t i = 1; i < TAIL_COUNT; i++) u->classes[TAILS + i] |= UNICODE_UNSTABLE;
    memcpy(forms, composed, sizeof composed);
    qsort(forms, COMPOSED, sizeof *forms, by_point);
    u->forms = forms;
    return u;
}

void unicode_free(struct unicode *u)
{
    if (u) free(u->forms);
    free(u);
}

// The combining order of a point; 0: it starts anew.
static uint32_t order_of(uint32_t point)
{
    size_t low = 0, high = sizeof order_runs / sizeof order_runs[0];
    while (high > low) {
        size_t middle = (low + high) / 2;
        if (order_runs[middle] >> 8 <= point)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? order_runs[low - 1] & 0xff : 0;
}

static bool append(struct stretch *s, uint32_t point)
{
    if (s->count == s->capacity) {
        size_t capacity = s->capacity ? 2 * s->capacity : 64;
        uint64_t *grown = realloc(s->items, capacity * sizeof *grown);
        if (!grown) return false;
        s->items = grown;
        s->capacity = capacity;
    }
    s->items[s->count] = (uint64_t)order_of(point) << ORDER_SHIFT | (uint64_t)s->count << POINT_BITS | point;
    s->count++;
    return true;
}

uint32_t unicode_apart(const struct unicode *u, uint32_t point, uint32_t out[UNICODE_PARTS])
{
    if (point - SYLLABLES < SYLLABLE_COUNT) {
        const uint32_t index = point - SYLLABLES, tail = index % TAIL_COUNT;
        out[0] = LEADS + index / (VOWEL_COUNT * TAIL_COUNT);
        out[1] = VOWELS + index / TAIL_COUNT % VOWEL_COUNT;
        out[2] = TAILS + tail;
        return tail ? 3 : 2;
    }
    const struct unicode_form key = {.point = point};
    const struct unicode_form *found = bsearch(&key, u->forms, COMPOSED, sizeof key, by_point);
    if (!found) found = bsearch(&key, split_only, SPLIT_ONLY, sizeof key, by_point);
    if (!found) {
        out[0] = point;
        return 1;
    }
    const uint32_t count = unicode_apart(u, found->first, out);
    return found->second ? count + unicode_apart(u, found->second, out + count) : count;
}

static bool take_apart(const struct unicode *u, struct stretch *s, uint32_t point)
{
    uint32_t parts[UNICODE_PARTS];
    const uint32_t count = unicode_apart(u, point, parts);
    for (uint32_t i = 0; i < count; i++)
        if (!append(s, parts[i])) return false;
    return true;
}

// The point that two become together; 0: they stay two.
static uint32_t compose_pair(uint32_t first, uint32_t second)
{
    if (first - LEADS < LEAD_COUNT && second - VOWELS < VOWEL_COUNT)
        return SYLLABLES + ((first - LEADS) * VOWEL_COUNT + second - VOWELS) * TAIL_COUNT;
    if (first - SYLLABLES < SYLLABLE_COUNT && (first - SYLLABLES) % TAIL_COUNT == 0 && second > TAILS &&
        second < TAILS + TAIL_COUNT)
        return first + second - TAILS;
    const struct unicode_form key = {.first = first, .second = second};
    const struct unicode_form *found = bsearch(&key, composed, COMPOSED, sizeof key, by_pair);
    return found ? found->point : 0;
}

// Marks in their order, then each joined to the character that it belongs to unless another stands in its way.
static void put_together(struct stretch *s)
{
    const uint64_t point_mask = (1u << POINT_BITS) - 1;
    for (size_t begin = 0; begin < s->count;) {
        size_t end = begin;
        while (end < s->count && s->items[end] >> ORDER_SHIFT) end++;
        if (end - begin > 1) qsort(s->items + begin, end - begin, sizeof *s->items, by_value);
        begin = end + 1;
    }
    size_t kept = 0, starter = SIZE_MAX;
    uint64_t last = 0;
    for (size_t i = 0; i < s->count; i++) {
        const uint64_t order = s->items[i] >> ORDER_SHIFT, point = s->items[i] & point_mask;
        if (starter != SIZE_MAX && (kept == starter + 1 || last < order)) {
            uint32_t one = compose_pair((uint32_t)s->items[starter], (uint32_t)point);
            if (one) {
                s->items[starter] = one;
                continue;
            }
        }
        if (order == 0) starter = kept;
        last = order;
        s->items[kept++] = point;
    }
    s->count = kept;
}

bool unicode_is_composed(const struct unicode *u, struct slice text)
{
    for (size_t at = 0; at < text.size;) {
        if (text.data[at] < 0x80) {
            at++;
            continue;
        }
        uint32_t size;
        if (u->classes[utf8_point(text.data + at, &size)] & UNICODE_UNSTABLE) return false;
        at += size;
    }
    return true;
}

enum core_err unicode_compose(const struct unicode *u, struct slice text, uint8_t *out, size_t *size)
{
    struct stretch s = {0};
    size_t written = 0, stable = SIZE_MAX;  // where the stable character just before `at` starts
    enum core_err err = CORE_ERR_OK;
    for (size_t at = 0; at < text.size && !err;) {
        uint32_t step, point = utf8_point(text.data + at, &step);
        if (!(u->classes[point] & UNICODE_UNSTABLE)) {
            memcpy(out + written, text.data + at, step);
            written += step;
            stable = at;
            at += step;
            continue;
        }
        // A stretch begins with the stable character before it, if there is one, and ends before the next.
        s.count = 0;
        if (stable != SIZE_MAX) {
            written -= at - stable;
            at = stable;
            point = utf8_point(text.data + at, &step);
        }
        bool good = true;
        do {
            good = take_apart(u, &s, point);
            at += step;
            if (at < text.size) point = utf8_point(text.data + at, &step);
        } while (good && at < text.size && u->classes[point] & UNICODE_UNSTABLE);
        stable = SIZE_MAX;
        if (!good) err = CORE_ERR_NO_MEMORY;
        put_together(&s);
        for (size_t i = 0; i < s.count; i++) written += utf8_write(out + written, (uint32_t)s.items[i]);
    }
    free(s.items);
    *size = written;
    return err;
}

// ---- letters ----

uint32_t unicode_lower(uint32_t point)
{
    size_t low = 0, high = sizeof lower_runs / sizeof lower_runs[0];
    while (high > low) {
        const size_t middle = (low + high) / 2;
        if (lower_runs[middle].first <= point)
            low = middle + 1;
        else
            high = middle;
    }
    const struct unicode_letters *run = &lower_runs[low ? low - 1 : 0];
    const bool found = point >= run->first && point <= run->last && (point - run->first) % run->step == 0;
    return found ? (uint32_t)((int32_t)point + run->far) : point;
}

bool unicode_is_digit(uint32_t point)
{
    for (size_t i = 0; i < sizeof zeros / sizeof zeros[0] && point >= zeros[i]; i++)
        if (point - zeros[i] < 10) return true;
    return false;
}

bool unicode_is_accent(const struct unicode *u, uint32_t point)
{
    if ((u->classes[point] & UNICODE_CLASS) != UNICODE_MARK) return false;
    size_t low = 0, high = sizeof wide_runs / sizeof wide_runs[0];
    while (high > low) {
        const size_t middle = (low + high) / 2;
        if (wide_runs[middle] >> 1 <= point)
            low = middle + 1;
        else
            high = middle;
    }
    return !low || !(wide_runs[low - 1] & 1);
}
