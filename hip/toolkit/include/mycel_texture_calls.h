// Textures of whole programs, as libmycel exports them (hip/toolkit/texture.c). mycel_texture.h gives these calls CUDA's and
// HIP's names. A function returns an enum mycel_host_error, and prints the cause of a failure. Any thread.
#ifndef HIP_TOOLKIT_INCLUDE_MYCEL_TEXTURE_CALLS_H
#define HIP_TOOLKIT_INCLUDE_MYCEL_TEXTURE_CALLS_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

// As both vendors number them.
enum { MYCEL_CHANNEL_SIGNED, MYCEL_CHANNEL_UNSIGNED, MYCEL_CHANNEL_FLOAT };
enum { MYCEL_ADDRESS_WRAP, MYCEL_ADDRESS_CLAMP, MYCEL_ADDRESS_MIRROR, MYCEL_ADDRESS_BORDER };

enum { MYCEL_TEXTURE_SIDE_MAX = 1 << 17, MYCEL_TEXTURE_LINEAR_MAX = 1 << 30 };  // in texels

struct mycel_channels {
    int bits[4], kind;
};

// A texture's memory. A launch gets it by value, so `texels` is a pointer like any other of its arguments.
struct mycel_image {
    const void *texels;
    unsigned width, height, pitch;
    unsigned char channels, bytes, kind, is_linear;  // `bytes` of a channel; `is_linear`: it is only fetched by index
};

struct mycel_sampler {
    unsigned char has_unit_coordinates, filters, gives_unit_values, address[2], unused[3];
    float border[4];
};

// A cudaArray: rows without gaps, in memory of Malloc.
struct mycel_texel_array {
    struct mycel_image image;
    struct mycel_channels channels;
    size_t height;  // as it was asked for: 0 with one dimension
    unsigned flags;
};

int mycel_host_open_texels(struct mycel_texel_array **array, struct mycel_channels channels, size_t width,
                           size_t height, unsigned flags);
int mycel_host_close_texels(struct mycel_texel_array *array);
// The address of `rows` rows of `bytes` each, from byte `x` of row `y` on. `rows` 0: `bytes` that may go on in the next.
int mycel_host_find_texels(const struct mycel_texel_array *array, size_t x, size_t y, size_t bytes, size_t rows,
                           void **at);

// `offset` gets the bytes by which the image begins in front of `at`; NULL: it must begin there.
int mycel_host_linear_image(struct mycel_image *image, const void *at, struct mycel_channels channels, size_t bytes,
                            size_t *offset);
int mycel_host_pitched_image(struct mycel_image *image, const void *at, struct mycel_channels channels, size_t width,
                             size_t height, size_t pitch);
int mycel_host_array_image(struct mycel_image *image, const struct mycel_texel_array *array);
int mycel_host_check_sampler(const struct mycel_image *image, const struct mycel_sampler *sampler);

#ifdef __cplusplus
}
#endif

#endif
