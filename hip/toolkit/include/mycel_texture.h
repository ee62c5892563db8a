// The host's calls for textures in one dialect, over mycel_texture_calls.h. The runtime's header defines MYCEL_API(name),
// and includes it. C and C++.
// clang-format off
#pragma GCC system_header

#ifdef MYCEL_YIELDING_HANDLES
#include <mycel_texture_macros.h>
#endif

#ifndef MYCEL_TEXTURE_COMMON
#define MYCEL_TEXTURE_COMMON
#pragma push_macro("array")  // a private name only in this header: below, it is a field of the vendors'
#undef array
#include "mycel_texture_calls.h"
#pragma pop_macro("array")

// A texture object is no handle, but the texture itself. Like a handle, it can be set to 0, tested and compared.
#ifndef __cplusplus
typedef struct mycel_texture_object {
    struct mycel_image image;
    struct mycel_sampler sampler;
} mycel_texture_object;
#else
namespace mycel_textures {
struct object {
    mycel_image image;
    mycel_sampler sampler;
    object() = default;
    __host__ __device__ constexpr object(decltype(nullptr)) : image{}, sampler{} {}
    __host__ __device__ explicit operator bool() const { return image.channels; }
    __host__ __device__ int mycel_compare(const object &other) const
    {
        const unsigned char *a = (const unsigned char *)this, *b = (const unsigned char *)&other;
        for (unsigned k = 0; k < sizeof other; k++)
            if (a[k] != b[k]) return a[k] - b[k];
        return 0;
    }
    __host__ __device__ friend bool operator==(const object &a, const object &b) { return !a.mycel_compare(b); }
    __host__ __device__ friend bool operator!=(const object &a, const object &b) { return a.mycel_compare(b); }
    __host__ __device__ friend bool operator<(const object &a, const object &b) { return a.mycel_compare(b) < 0; }
    __host__ __device__ friend bool operator==(const object &a, decltype(nullptr)) { return !a; }
    __host__ __device__ friend bool operator!=(const object &a, decltype(nullptr)) { return !!a; }
};

// The channels of a number or a vector type.
template <class T, class = void> struct texel { typedef T channel; };
template <class T> struct texel<T, decltype((void)sizeof(typename T::mycel_vector))> {
    typedef typename T::mycel_vector channel;
};
template <class T> struct channel_kind { enum { value = 3 }; };
#define MYCEL_CHANNEL(T, kind) template <> struct channel_kind<T> { enum { value = kind }; };
MYCEL_CHANNEL(char, (char)-1 < 0 ? MYCEL_CHANNEL_SIGNED : MYCEL_CHANNEL_UNSIGNED)
MYCEL_CHANNEL(signed char, MYCEL_CHANNEL_SIGNED) MYCEL_CHANNEL(unsigned char, MYCEL_CHANNEL_UNSIGNED)
MYCEL_CHANNEL(short, MYCEL_CHANNEL_SIGNED) MYCEL_CHANNEL(unsigned short, MYCEL_CHANNEL_UNSIGNED)
MYCEL_CHANNEL(int, MYCEL_CHANNEL_SIGNED) MYCEL_CHANNEL(unsigned, MYCEL_CHANNEL_UNSIGNED)
MYCEL_CHANNEL(float, MYCEL_CHANNEL_FLOAT)
}
typedef mycel_textures::object mycel_texture_object;
#endif
#endif

#ifdef MYCEL_YIELDING_HANDLES  // mycel_texture_handles.h
namespace mycel_unless_MYCEL_OWN_NAMES {
typedef mycel_texture_object MYCEL_API(TextureObject_t);
}
using namespace mycel_unless_MYCEL_OWN_NAMES;
namespace mycel_unless_MYCEL_OWN_NAMES {
typedef ::MYCEL_API(TextureObject_t) MYCEL_API(TextureObject_t_unless_MYCEL_OWN_NAMES);
// If a file's macro has broken the line above, g++ shows only that macro. This line's error then names the flag.
typedef MYCEL_API(TextureObject_t_unless_MYCEL_OWN_NAMES) MYCEL_API(_texture_handle);
}
#else
typedef mycel_texture_object MYCEL_API(TextureObject_t);
#endif

// No header's struct can yield to every definition of a file's own. So the host's compiler gets the rest unasked only
// beside the helpers of NVIDIA's samples.
#if !defined(MYCEL_YIELDING_HANDLES) || __has_include(<helper_cuda.h>)
#ifdef MYCEL_YIELDING_HANDLES  // The error about a second definition says where the first one is.
#line __LINE__ "<mycel_texture.h, which -DMYCEL_OWN_NAMES leaves out>"
#endif

// ---- types ----

#define MYCEL_TYPE(tag, name, ...) typedef tag MYCEL_API(name) { __VA_ARGS__ } MYCEL_API(name);
MYCEL_TYPE(enum, ChannelFormatKind, MYCEL_API(ChannelFormatKindSigned), MYCEL_API(ChannelFormatKindUnsigned),
           MYCEL_API(ChannelFormatKindFloat), MYCEL_API(ChannelFormatKindNone))
MYCEL_TYPE(enum, TextureAddressMode, MYCEL_API(AddressModeWrap), MYCEL_API(AddressModeClamp),
           MYCEL_API(AddressModeMirror), MYCEL_API(AddressModeBorder))
MYCEL_TYPE(enum, TextureFilterMode, MYCEL_API(FilterModePoint), MYCEL_API(FilterModeLinear))
MYCEL_TYPE(enum, TextureReadMode, MYCEL_API(ReadModeElementType), MYCEL_API(ReadModeNormalizedFloat))
MYCEL_TYPE(enum, ResourceType, MYCEL_API(ResourceTypeArray), MYCEL_API(ResourceTypeLinear) = 2,
           MYCEL_API(ResourceTypePitch2D))
enum { MYCEL_API(TextureType1D) = 1, MYCEL_API(TextureType2D) };
enum { MYCEL_API(ArrayDefault), MYCEL_API(ArraySurfaceLoadStore) = 2, MYCEL_API(ArrayTextureGather) = 8 };

#define MYCEL_FORMAT MYCEL_API(ChannelFormatDesc)
#define MYCEL_ARRAY  MYCEL_API(Array_const_t)
MYCEL_TYPE(struct, ChannelFormatDesc, int x, y, z, w; MYCEL_API(ChannelFormatKind) f;)
MYCEL_TAGGED(struct, MYCEL_API(Array), );
typedef struct MYCEL_API(Array) *MYCEL_API(Array_t);
typedef const struct MYCEL_API(Array) *MYCEL_ARRAY;
MYCEL_TYPE(struct, ResourceDesc,
    MYCEL_API(ResourceType) resType;
    union {
        struct { MYCEL_API(Array_t) array; } array;
        struct { void *devPtr; MYCEL_FORMAT desc; size_t sizeInBytes; } linear;
        struct { void *devPtr; MYCEL_FORMAT desc; size_t width, height, pitchInBytes; } pitch2D;
    } res;)
// The fields for mipmaps and anisotropy change nothing in a texture of one level.
MYCEL_TYPE(struct, TextureDesc,
    MYCEL_API(TextureAddressMode) addressMode[3];
    MYCEL_API(TextureFilterMode) filterMode;
    MYCEL_API(TextureReadMode) readMode;
    int sRGB;
    float borderColor[4];
    int normalizedCoords;
    unsigned maxAnisotropy;
    MYCEL_API(TextureFilterMode) mipmapFilterMode;
    float mipmapLevelBias, minMipmapLevelClamp, maxMipmapLevelClamp;
    int disableTrilinearOptimization, seamlessCubemap;)
struct MYCEL_API(ResourceViewDesc);

// ---- channels ----

static inline MYCEL_FORMAT MYCEL_API(CreateChannelDesc)(int x, int y, int z, int w, MYCEL_API(ChannelFormatKind) kind)
{
    const MYCEL_FORMAT format = {x, y, z, w, kind};
    return format;
}
#define MYCEL_HALVES(name, y, zw) static inline MYCEL_FORMAT MYCEL_API(name)(void) \
    { return MYCEL_API(CreateChannelDesc)(16, y, zw, zw, MYCEL_API(ChannelFormatKindFloat)); }
MYCEL_HALVES(CreateChannelDescHalf, 0, 0) MYCEL_HALVES(CreateChannelDescHalf1, 0, 0)
MYCEL_HALVES(CreateChannelDescHalf2, 16, 0) MYCEL_HALVES(CreateChannelDescHalf4, 16, 16)
#ifdef __cplusplus
template <class T> static constexpr MYCEL_FORMAT MYCEL_API(CreateChannelDesc)()
{
    typedef typename mycel_textures::texel<T>::channel C;
    return {8 * sizeof(C), sizeof(T) > sizeof(C) ? 8 * sizeof(C) : 0, sizeof(T) > 2 * sizeof(C) ? 8 * sizeof(C) : 0,
            sizeof(T) > 3 * sizeof(C) ? 8 * sizeof(C) : 0,
            (MYCEL_API(ChannelFormatKind))mycel_textures::channel_kind<C>::value};
}
#endif
static inline struct mycel_channels MYCEL_API(_channels_of)(const MYCEL_FORMAT *format)
{
    struct mycel_channels channels = {{0, 0, 0, 0}, 0};
    if (format) __builtin_memcpy(&channels, format, sizeof channels);
    return channels;
}
#define MYCEL_CHANNELS MYCEL_API(_channels_of)

// ---- arrays ----

#define MYCEL_TEXELS(array) ((struct mycel_texel_array *)(array))
MYCEL_CALL(MallocArray)(MYCEL_API(Array_t) *array, const MYCEL_FORMAT *format, size_t width, size_t height MYCEL_OR(0),
                        unsigned flags MYCEL_OR(0))
{
    return (MYCEL_STATUS)mycel_host_open_texels((struct mycel_texel_array **)array, MYCEL_CHANNELS(format), width,
                                                height, flags);
}
MYCEL_CALL(FreeArray)(MYCEL_API(Array_t) array) { return (MYCEL_STATUS)mycel_host_close_texels(MYCEL_TEXELS(array)); }
MYCEL_CALL(GetChannelDesc)(MYCEL_FORMAT *format, MYCEL_ARRAY array)
{
    if (!format || !array) return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_VALUE, "GetChannelDesc got a null pointer");
    return __builtin_memcpy(format, &MYCEL_TEXELS(array)->channels, sizeof *format), (MYCEL_STATUS)0;
}

// Declares the pointer `side` to some bytes of an array, or returns.
#define MYCEL_FIND(side, array, x, y, bytes, rows)                                                    \
    void *side;                                                                                       \
    const int side##_error = mycel_host_find_texels(MYCEL_TEXELS(array), x, y, bytes, rows, &side);   \
    if (side##_error) return (MYCEL_STATUS)side##_error
#define MYCEL_PITCH(array) MYCEL_TEXELS(array)->image.pitch

MYCEL_CALL(Memcpy2DToArrayAsync)(MYCEL_API(Array_t) array, size_t x, size_t y, const void *from, size_t pitch,
                                 size_t width, size_t height, MYCEL_KIND kind, MYCEL_STREAM)
{
    MYCEL_FIND(to, array, x, y, width, height);
    return MYCEL_API(Memcpy2DAsync)(to, MYCEL_PITCH(array), from, pitch, width, height, kind, mycel_on);
}
MYCEL_CALL(Memcpy2DToArray)(MYCEL_API(Array_t) array, size_t x, size_t y, const void *from, size_t pitch, size_t width,
                            size_t height, MYCEL_KIND kind)
{
    MYCEL_FIND(to, array, x, y, width, height);
    return MYCEL_API(Memcpy2D)(to, MYCEL_PITCH(array), from, pitch, width, height, kind);
}
MYCEL_CALL(Memcpy2DFromArrayAsync)(void *to, size_t pitch, MYCEL_ARRAY array, size_t x, size_t y, size_t width,
                                   size_t height, MYCEL_KIND kind, MYCEL_STREAM)
{
    MYCEL_FIND(from, array, x, y, width, height);
    return MYCEL_API(Memcpy2DAsync)(to, pitch, from, MYCEL_PITCH(array), width, height, kind, mycel_on);
}
MYCEL_CALL(Memcpy2DFromArray)(void *to, size_t pitch, MYCEL_ARRAY array, size_t x, size_t y, size_t width,
                              size_t height, MYCEL_KIND kind)
{
    MYCEL_FIND(from, array, x, y, width, height);
    return MYCEL_API(Memcpy2D)(to, pitch, from, MYCEL_PITCH(array), width, height, kind);
}
MYCEL_CALL(Memcpy2DArrayToArray)(MYCEL_API(Array_t) target, size_t to_x, size_t to_y, MYCEL_ARRAY array, size_t x,
                                 size_t y, size_t width, size_t height,
                                 MYCEL_KIND kind MYCEL_OR(MYCEL_API(MemcpyDeviceToDevice)))
{
    MYCEL_FIND(from, array, x, y, width, height);
    return MYCEL_API(Memcpy2DToArray)(target, to_x, to_y, from, MYCEL_PITCH(array), width, height, kind);
}
MYCEL_CALL(MemcpyToArrayAsync)(MYCEL_API(Array_t) array, size_t x, size_t y, const void *from, size_t bytes,
                               MYCEL_KIND kind, MYCEL_STREAM)
{
    MYCEL_FIND(to, array, x, y, bytes, 0);
    return MYCEL_API(MemcpyAsync)(to, from, bytes, kind, mycel_on);
}
MYCEL_CALL(MemcpyToArray)(MYCEL_API(Array_t) array, size_t x, size_t y, const void *from, size_t bytes, MYCEL_KIND kind)
{
    MYCEL_FIND(to, array, x, y, bytes, 0);
    return MYCEL_API(Memcpy)(to, from, bytes, kind);
}
MYCEL_CALL(MemcpyFromArrayAsync)(void *to, MYCEL_ARRAY array, size_t x, size_t y, size_t bytes, MYCEL_KIND kind,
                                 MYCEL_STREAM)
{
    MYCEL_FIND(from, array, x, y, bytes, 0);
    return MYCEL_API(MemcpyAsync)(to, from, bytes, kind, mycel_on);
}
MYCEL_CALL(MemcpyFromArray)(void *to, MYCEL_ARRAY array, size_t x, size_t y, size_t bytes, MYCEL_KIND kind)
{
    MYCEL_FIND(from, array, x, y, bytes, 0);
    return MYCEL_API(Memcpy)(to, from, bytes, kind);
}
MYCEL_CALL(MemcpyArrayToArray)(MYCEL_API(Array_t) target, size_t to_x, size_t to_y, MYCEL_ARRAY array, size_t x,
                               size_t y, size_t bytes, MYCEL_KIND kind MYCEL_OR(MYCEL_API(MemcpyDeviceToDevice)))
{
    MYCEL_FIND(from, array, x, y, bytes, 0);
    return MYCEL_API(MemcpyToArray)(target, to_x, to_y, from, bytes, kind);
}

// ---- objects ----

static inline int MYCEL_API(_image_of)(struct mycel_image *image, const MYCEL_API(ResourceDesc) *r)
{
    switch ((int)r->resType) {
    case MYCEL_API(ResourceTypeArray): return mycel_host_array_image(image, MYCEL_TEXELS(r->res.array.array));
    case MYCEL_API(ResourceTypeLinear):
        return mycel_host_linear_image(image, r->res.linear.devPtr, MYCEL_CHANNELS(&r->res.linear.desc),
                                       r->res.linear.sizeInBytes, 0);
    case MYCEL_API(ResourceTypePitch2D):
        return mycel_host_pitched_image(image, r->res.pitch2D.devPtr, MYCEL_CHANNELS(&r->res.pitch2D.desc),
                                        r->res.pitch2D.width, r->res.pitch2D.height, r->res.pitch2D.pitchInBytes);
    }
    return mycel_host_fail(MYCEL_HOST_VALUE, "a texture's resource is Array, Linear or Pitch2D");
}

MYCEL_CALL(CreateTextureObject)(mycel_texture_object *object, const MYCEL_API(ResourceDesc) *resource,
                                const MYCEL_API(TextureDesc) *how, const struct MYCEL_API(ResourceViewDesc) *view)
{
    mycel_texture_object made;
    if (!object || !resource || !how)
        return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_VALUE, "CreateTextureObject got a null pointer");
    if (view || how->sRGB)
        return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_VALUE, "resource views and sRGB textures aren't offered");
    __builtin_memset((void *)&made, 0, sizeof made);
    made.sampler.has_unit_coordinates = how->normalizedCoords != 0;
    made.sampler.filters = how->filterMode != MYCEL_API(FilterModePoint);
    made.sampler.gives_unit_values = how->readMode != MYCEL_API(ReadModeElementType);
    made.sampler.address[0] = how->addressMode[0], made.sampler.address[1] = how->addressMode[1];
    __builtin_memcpy(made.sampler.border, how->borderColor, sizeof made.sampler.border);
    int error = MYCEL_API(_image_of)(&made.image, resource);
    if (!error) error = mycel_host_check_sampler(&made.image, &made.sampler);
    if (!error) *object = made;
    return (MYCEL_STATUS)error;
}
MYCEL_CALL(DestroyTextureObject)(mycel_texture_object object) { return (MYCEL_STATUS)0; }
#endif

#ifdef MYCEL_YIELDING_HANDLES
#include <mycel_texture_macros.h>
#endif
#ifdef MYCEL_WHOLE
#include "mycel_texture_fetch.h"
#endif
