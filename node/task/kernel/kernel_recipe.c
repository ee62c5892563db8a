#include "node/task/kernel/kernel_recipe.h"

#include <string.h>

#include "core/signed.h"
#include "node/sandbox/pack.h"

enum { VERSION = 1 };

static void write_text(struct writer *w, const char *text)
{
    write_bytes(w, text ? text : "", text ? strlen(text) + 1 : 1);
}

void kernel_recipe_write(struct writer *w, const struct kernel_recipe *recipe)
{
    const struct kernel_request *r = &recipe->request;
    write_u8(w, VERSION);
    write_u16(w, (uint16_t)r->block_x);
    write_u16(w, (uint16_t)r->block_y);
    write_u16(w, (uint16_t)r->block_z);
    write_u8(w, r->rows);
    write_u32(w, r->shared);
    write_text(w, r->file);
    write_text(w, r->name);
    write_text(w, r->given);
    write_text(w, recipe->working);
    write_u8(w, (uint8_t)r->define_count);
    for (uint32_t i = 0; i < r->define_count; i++) write_text(w, r->defines[i]);
    write_u8(w, (uint8_t)r->folder_count);
    for (uint32_t i = 0; i < r->folder_count; i++) write_text(w, r->folders[i]);
    write_u16(w, (uint16_t)recipe->file_count);
    for (uint32_t i = 0; i < recipe->file_count; i++) {
        write_text(w, recipe->files[i].path);
        write_hash(w, &recipe->files[i].object);
    }
}

static const char *read_text(struct reader *in)
{
    const bool has_bytes = !in->failed && in->at < in->size;
    const uint8_t *end = has_bytes ? memchr(in->data + in->at, 0, in->size - in->at) : NULL;
    if (!end) {
        in->failed = true;
        return "";
    }
    const char *text = (const char *)in->data + in->at;
    in->at = (size_t)(end - in->data) + 1;
    return text;
}

static const char *read_path(struct reader *in, bool is_folder)
{
    const char *path = read_text(in);
    const bool is_top = is_folder && strcmp(path, ".") == 0;
    in->failed |= strlen(path) > KERNEL_RECIPE_PATH_MAX || (!is_top && !pack_path_stays_inside(path));
    return path;
}

static uint32_t within(struct reader *in, uint32_t count, uint32_t most)
{
    in->failed |= count > most;
    return in->failed ? 0 : count;
}

bool kernel_recipe_read(struct kernel_recipe *recipe, struct slice bytes)
{
    struct reader in = reader_over(bytes.data, bytes.size);
    struct kernel_request *r = &recipe->request;
    *r = (struct kernel_request){0};
    if (bytes.size > KERNEL_RECIPE_MAX || read_u8(&in) != VERSION) return false;
    r->block_x = within(&in, read_u16(&in), KERNEL_BLOCK_MAX);
    r->block_y = within(&in, read_u16(&in), KERNEL_BLOCK_MAX);
    r->block_z = within(&in, read_u16(&in), KERNEL_BLOCK_MAX);
    r->rows = within(&in, read_u8(&in), 1);
    r->shared = within(&in, read_u32(&in), KERNEL_SHARED_MAX);
    r->file = read_text(&in);
    r->name = read_text(&in);
    if (!*r->name) r->name = NULL;
    r->given = read_text(&in);
    recipe->working = read_path(&in, true);
    r->define_count = within(&in, read_u8(&in), KERNEL_OPTIONS_MAX);
    for (uint32_t i = 0; i < r->define_count; i++) r->defines[i] = read_text(&in);
    r->folder_count = within(&in, read_u8(&in), KERNEL_OPTIONS_MAX);
    for (uint32_t i = 0; i < r->folder_count; i++) r->folders[i] = read_path(&in, true);
    recipe->file_count = within(&in, read_u16(&in), KERNEL_RECIPE_FILES_MAX);
    for (uint32_t i = 0; i < recipe->file_count; i++) {
        recipe->files[i].path = read_path(&in, false);
        recipe->files[i].object = read_hash(&in);
    }
    return reader_finished(&in) && recipe->file_count && *r->file;
}
