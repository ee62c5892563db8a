#include "node/atlas/boxes.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FRAME = 4, MARK = 2, ROOM_LEAST = 12, GPUS_ACROSS = 2 };

static void make_printable(char *text)
{
    char *to = text;
    for (const char *p = text; *p; p++)
        if ((*p & 0xc0) != 0x80) *to++ = *p >= ' ' && *p <= '~' ? *p : '?';
    *to = 0;
}

static bool make_room(struct atlas_boxes *b)
{
    if (b->count < b->capacity) return true;
    const uint32_t capacity = 2 * b->capacity + 64;
    struct atlas_item *larger = b->failed ? NULL : realloc(b->items, capacity * sizeof *larger);
    b->failed = !larger;
    if (!larger) return false;
    b->items = larger;
    b->capacity = capacity;
    if (!b->count) b->items[b->count++] = (struct atlas_item){.kind = ITEM_SITE, .busy = ATLAS_NO_BAR};
    return true;
}

uint32_t atlas_boxes_add(struct atlas_boxes *b, uint32_t parent, enum atlas_item_kind kind, const char *format, ...)
{
    if (!make_room(b)) return ATLAS_ROOT;
    struct atlas_item *item = &b->items[b->count], *above = &b->items[parent];
    *item = (struct atlas_item){
        .kind = kind, .parent = parent, .depth = parent ? above->depth + 1 : 0, .busy = ATLAS_NO_BAR};
    va_list args;
    va_start(args, format);
    vsnprintf(item->text, sizeof item->text, format, args);
    va_end(args);
    make_printable(item->text);
    *(above->first ? &b->items[above->last].next : &above->first) = b->count;
    above->last = b->count;
    return b->count++;
}

void atlas_boxes_mark(struct atlas_boxes *b, uint32_t item, uint32_t peer)
{
    if (item) b->items[item].peer = peer;
}

void atlas_boxes_bar(struct atlas_boxes *b, uint32_t item, double busy, const char *after)
{
    if (!item) return;
    struct atlas_item *it = &b->items[item];
    int used = 0;
    if (busy >= 0) it->busy = busy < 1 ? (uint8_t)lround(100 * busy) : 100;
    if (busy >= 0) used = snprintf(it->after, sizeof it->after, "%3u%%%s", it->busy, after[0] ? " " : "");
    snprintf(it->after + used, sizeof it->after - (size_t)used, "%s", after);
    make_printable(it->after);
}

uint32_t atlas_item_bar_at(const struct atlas_item *item)
{
    return (item->peer ? MARK : 0) + (uint32_t)strlen(item->text) + 1;
}

uint32_t atlas_item_after_at(const struct atlas_item *item)
{
    return atlas_item_bar_at(item) + (item->busy == ATLAS_NO_BAR ? 0 : ATLAS_BAR + 1);
}

// ---- placing ----

static void cut_text(char *text, uint32_t room)
{
    if (strlen(text) <= room) return;
    text[room] = 0;
    if (room) text[room - 1] = '~';
}

static void size_line(struct atlas_item *item, uint32_t room)
{
    cut_text(item->text, room - (item->peer ? MARK : 0));
    if (atlas_item_after_at(item) >= room) item->busy = ATLAS_NO_BAR;
    const uint32_t after = atlas_item_after_at(item);
    cut_text(item->after, after < room ? room - after : 0);
    item->width = item->after[0] ? after + (uint32_t)strlen(item->after) : atlas_item_bar_at(item) - 1;
    item->height = 1;
}

// Boxes of one row are equally high.
static void end_row(struct atlas_item *items, uint32_t first, uint32_t end, uint32_t height)
{
    for (uint32_t i = first; i != end; i = items[i].next)
        if (items[i].kind >= ITEM_SITE) items[i].height = height;
}

// Places its children, which have their sizes, from the corner of its inside, and gives it that inside's size.
static void fill_box(struct atlas_item *items, struct atlas_item *box, uint32_t room)
{
    uint32_t x = 0, y = 0, height = 0, across = 0, row = box->first;
    box->width = 0;
    for (uint32_t i = box->first; i; i = items[i].next) {
        struct atlas_item *item = &items[i];
        const bool alone =
            item->kind < ITEM_NAME || (item->kind != items[row].kind && (box != items || items[row].kind < ITEM_SITE));
        if (across && (alone || x + item->width > room || (item->kind == ITEM_GPU && across == GPUS_ACROSS))) {
            end_row(items, row, i, height);
            y += height;
            x = height = across = 0;
            row = i;
        }
        item->x = x;
        item->y = y;
        across++;
        if (item->height > height) height = item->height;
        if (x + item->width > box->width) box->width = x + item->width;
        x += item->width + (item->kind == ITEM_NAME ? 2 : 1);
    }
    end_row(items, row, 0, height);
    box->height = y + height;
}

void atlas_boxes_place(struct atlas_boxes *b, uint32_t columns)
{
    if (!b->count) return;
    for (struct atlas_item *item = b->items + b->count - 1; item > b->items; item--) {
        const uint32_t taken = FRAME * item->depth, room = columns > taken + ROOM_LEAST ? columns - taken : ROOM_LEAST;
        if (item->kind < ITEM_SITE) {
            size_line(item, room);
            continue;
        }
        fill_box(b->items, item, room - FRAME);
        cut_text(item->text, room - FRAME - 1);
        if (item->width <= strlen(item->text)) item->width = (uint32_t)strlen(item->text) + 1;
        item->width += FRAME;
        item->height += 2;
    }
    fill_box(b->items, b->items, columns);
    for (struct atlas_item *item = b->items + 1; item < b->items + b->count; item++) {
        const struct atlas_item *above = &b->items[item->parent];
        if (!item->parent) continue;
        // Memory, and a box that is alone in its row, fill the width.
        const bool alone = !item->x && (!item->next || b->items[item->next].y != item->y);
        if (item->kind == ITEM_MEMORY || (alone && item->kind == ITEM_SOCKET)) item->width = above->width - FRAME;
        item->x += above->x + FRAME / 2;
        item->y += above->y + 1;
    }
}
