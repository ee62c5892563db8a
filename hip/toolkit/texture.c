// Memory of textures (include/mycel_texture_calls.h). A texture is a value that the program keeps, so the runtime has
// no state for it. These calls only check that all of its texels lie in one array.
#include "hip/toolkit/include/mycel_texture_calls.h"

#include <stdlib.h>

#include "hip/toolkit/host.h"

enum { WORD = 4 };  // the widest load of a fetch

static int refuse(const char *why)
{
    return mycel_host_fail(MYCEL_HOST_VALUE, why);
}

static int take_channels(struct mycel_image *image, struct mycel_channels c)
{
    const int bits = c.bits[0];
    int count = 0;
    while (count < 4 && c.bits[count] == bits) count++;
    bool fits = count != 3 && (bits == 32 || bits == 16 || (bits == 8 && c.kind != MYCEL_CHANNEL_FLOAT));
    for (int k = count; k < 4; k++) fits &= !c.bits[k];
    if (!fits || c.kind < 0 || c.kind > MYCEL_CHANNEL_FLOAT)
        return refuse("a texel has 1, 2 or 4 equal channels: integers of 8, 16 or 32 bits, or floats of 16 or 32");
    *image = (struct mycel_image){.channels = (uint8_t)count, .bytes = (uint8_t)(bits / 8), .kind = (uint8_t)c.kind};
    return MYCEL_HOST_OK;
}

static size_t texel_size(const struct mycel_image *image)
{
    return (size_t)image->channels * image->bytes;
}

static int take_sides(struct mycel_image *image, size_t width, size_t height)
{
    if (!width || !height || width > MYCEL_TEXTURE_SIDE_MAX || height > MYCEL_TEXTURE_SIDE_MAX)
        return refuse("a texture has 1 to 131072 texels along each side");
    image->width = (unsigned)width;
    image->height = (unsigned)height;
    image->pitch = (unsigned)(width * texel_size(image));
    return MYCEL_HOST_OK;
}

// `room` gets the bytes from `at` to the end of its array.
static int take_texels(struct mycel_image *image, const void *at, size_t *room)
{
    struct host *h;
    size_t offset = 0;
    int error = host_enter(&h);
    const struct mycel_array *a = error ? NULL : host_reach(h, (uintptr_t)at, &offset);
    if (!error && (!a || (uintptr_t)at % WORD))
        error = host_refuse(MYCEL_HOST_VALUE, "a texture names %p, which isn't %s", at,
                            a ? "aligned to 4 bytes" : "in memory of Malloc");
    *room = a ? mycel_array_bytes(a) - offset : 0;
    image->texels = at;
    return host_leave(error);
}

// ---- cudaArray ----

int mycel_host_open_texels(struct mycel_texel_array **array, struct mycel_channels channels, size_t width,
                           size_t height, unsigned flags)
{
    struct mycel_texel_array made = {.channels = channels, .height = height, .flags = flags};
    void *texels = NULL;
    if (!array) return refuse("MallocArray needs a place for the array");
    *array = NULL;
    int error = take_channels(&made.image, channels);
    if (!error) error = take_sides(&made.image, width, height ? height : 1);
    if (!error) error = mycel_host_allocate(&texels, (size_t)made.image.pitch * made.image.height);
    if (error) return error;
    made.image.texels = texels;
    if ((*array = malloc(sizeof made))) return **array = made, MYCEL_HOST_OK;
    (void)mycel_host_free(texels);
    return mycel_host_fail(MYCEL_HOST_MEMORY, "out of memory");
}

int mycel_host_close_texels(struct mycel_texel_array *array)
{
    const int error = array ? mycel_host_free((void *)(uintptr_t)array->image.texels) : MYCEL_HOST_OK;
    free(array);
    return error;
}

int mycel_host_find_texels(const struct mycel_texel_array *array, size_t x, size_t y, size_t bytes, size_t rows,
                           void **at)
{
    if (!array) return refuse("a copy names an array that is null");
    const size_t pitch = array->image.pitch, height = array->image.height;
    if (x > pitch || y >= height || rows > height - y || bytes > (rows ? 1 : height - y) * pitch - x)
        return refuse("a copy leaves its array of MallocArray: offsets and widths count bytes, and heights rows");
    *at = (void *)((uintptr_t)array->image.texels + y * pitch + x);
    return MYCEL_HOST_OK;
}

// ---- images ----

// Programs name more bytes than there are, since that is the default of BindTexture.
int mycel_host_linear_image(struct mycel_image *image, const void *at, struct mycel_channels channels, size_t bytes,
                            size_t *offset)
{
    struct mycel_image made = {0};
    const size_t ahead = offset ? (uintptr_t)at % WORD : 0;
    size_t room = 0;
    int error = take_channels(&made, channels);
    if (!error) error = take_texels(&made, (const void *)((uintptr_t)at - ahead), &room);
    if (error) return error;
    const size_t width = (bytes < room - ahead ? bytes + ahead : room) / texel_size(&made);
    if (width > MYCEL_TEXTURE_LINEAR_MAX) return refuse("a texture of linear memory has at most 2^30 texels");
    made.width = (unsigned)width;
    made.height = made.is_linear = 1;
    if (offset) *offset = ahead;
    *image = made;
    return MYCEL_HOST_OK;
}

int mycel_host_pitched_image(struct mycel_image *image, const void *at, struct mycel_channels channels, size_t width,
                             size_t height, size_t pitch)
{
    struct mycel_image made = {0};
    size_t room = 0;
    int error = take_channels(&made, channels);
    if (!error) error = take_sides(&made, width, height);
    if (!error) error = take_texels(&made, at, &room);
    if (error) return error;
    if (pitch < made.pitch || pitch > INT32_MAX || pitch % made.bytes)
        return refuse("a texture's pitch counts bytes: it holds a row, and is a multiple of a channel's size");
    if ((height - 1) * pitch + made.pitch > room) return refuse("a texture's rows leave their memory of Malloc");
    made.pitch = (unsigned)pitch;
    *image = made;
    return MYCEL_HOST_OK;
}

int mycel_host_array_image(struct mycel_image *image, const struct mycel_texel_array *array)
{
    if (!array) return refuse("a texture names an array that is null");
    *image = array->image;
    return MYCEL_HOST_OK;
}

int mycel_host_check_sampler(const struct mycel_image *image, const struct mycel_sampler *sampler)
{
    if (sampler->address[0] > MYCEL_ADDRESS_BORDER || sampler->address[1] > MYCEL_ADDRESS_BORDER)
        return refuse("a texture's address mode is Wrap, Clamp, Mirror or Border");
    if (image->kind == MYCEL_CHANNEL_FLOAT) return MYCEL_HOST_OK;
    if (sampler->gives_unit_values && image->bytes == WORD)
        return refuse("ReadModeNormalizedFloat takes integers of 8 or 16 bits");
    if (sampler->filters && !sampler->gives_unit_values && !image->is_linear)
        return refuse("FilterModeLinear takes floats, or integers with ReadModeNormalizedFloat");
    return MYCEL_HOST_OK;
}
