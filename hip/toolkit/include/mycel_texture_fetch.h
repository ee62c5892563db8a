// Fetches from textures, and texture references, for a file with kernels. mycel_texture.h includes it.
//
// A program may have its own `tex2D` or `texture`. So the fetches are only found through their first argument's
// namespace, and the driver defines MYCEL_TEXTURE_REFERENCES once Clang has missed a template named `texture`.
// clang-format off
#pragma once
#pragma clang system_header
#pragma clang diagnostic ignored "-Wc++20-extensions"  // tex2D<float>(..) is found in that way

// ---- references ----

// A launch passes the host's copy of each reference that its kernel reaches (hip/user/passes/unit.h).
struct textureReference {
    mutable mycel_image mycel_bound;
    int normalized;
    MYCEL_API(TextureFilterMode) filterMode;
    MYCEL_API(TextureAddressMode) addressMode[3];
    MYCEL_FORMAT channelDesc;
};

extern "C" __attribute__((weak)) void __hipRegisterTexture(void *unit, const void *shadow, const char *name,
                                                           const char *, int, int, int)
{
    mycel_host_register_variable(unit, shadow, name);
}

namespace mycel_textures {
template <class T, int dimensions = 1, MYCEL_API(TextureReadMode) mode = MYCEL_API(ReadModeElementType)>
struct __attribute__((device_builtin_texture_type)) texture : textureReference {
    static_assert(dimensions == 1 || dimensions == 2, "3D, layered and cubemap textures aren't offered");
    constexpr texture(int normalized = 0, MYCEL_API(TextureFilterMode) filter = MYCEL_API(FilterModePoint),
                      MYCEL_API(TextureAddressMode) address = MYCEL_API(AddressModeClamp),
                      MYCEL_FORMAT format = MYCEL_API(CreateChannelDesc)<T>())
        : textureReference{{}, normalized, filter, {address, address, address}, format} {}
};

MYCEL_ANYWHERE mycel_sampler sampler_of(const textureReference &t, bool gives_unit_values)
{
    return {t.normalized != 0, t.filterMode != 0, gives_unit_values,
            {(unsigned char)t.addressMode[0], (unsigned char)t.addressMode[1]}};
}
}
#ifdef MYCEL_TEXTURE_REFERENCES
using mycel_textures::texture;
#endif

MYCEL_CALL(BindTexture)(size_t *offset, const textureReference *t, const void *at, const MYCEL_FORMAT *format,
                        size_t bytes = (size_t)-1)
{
    return (MYCEL_STATUS)mycel_host_linear_image(&t->mycel_bound, at, MYCEL_CHANNELS(format), bytes, offset);
}
MYCEL_CALL(BindTexture)(size_t *offset, const textureReference &t, const void *at, const MYCEL_FORMAT &format,
                        size_t bytes = (size_t)-1)
{
    return MYCEL_API(BindTexture)(offset, &t, at, &format, bytes);
}
MYCEL_CALL(BindTexture)(size_t *offset, const textureReference &t, const void *at, size_t bytes = (size_t)-1)
{
    return MYCEL_API(BindTexture)(offset, &t, at, &t.channelDesc, bytes);
}
MYCEL_CALL(BindTexture2D)(size_t *offset, const textureReference *t, const void *at, const MYCEL_FORMAT *format,
                          size_t width, size_t height, size_t pitch)
{
    if (offset) *offset = 0;
    return (MYCEL_STATUS)mycel_host_pitched_image(&t->mycel_bound, at, MYCEL_CHANNELS(format), width, height, pitch);
}
MYCEL_CALL(BindTexture2D)(size_t *offset, const textureReference &t, const void *at, const MYCEL_FORMAT &format,
                          size_t width, size_t height, size_t pitch)
{
    return MYCEL_API(BindTexture2D)(offset, &t, at, &format, width, height, pitch);
}
MYCEL_CALL(BindTexture2D)(size_t *offset, const textureReference &t, const void *at, size_t width, size_t height,
                          size_t pitch)
{
    return MYCEL_API(BindTexture2D)(offset, &t, at, &t.channelDesc, width, height, pitch);
}
// An array has its own format.
MYCEL_CALL(BindTextureToArray)(const textureReference *t, MYCEL_ARRAY array, const MYCEL_FORMAT *)
{
    return (MYCEL_STATUS)mycel_host_array_image(&t->mycel_bound, MYCEL_TEXELS(array));
}
MYCEL_CALL(BindTextureToArray)(const textureReference &t, MYCEL_ARRAY array, const MYCEL_FORMAT & = {})
{
    return MYCEL_API(BindTextureToArray)(&t, array, &t.channelDesc);
}
MYCEL_CALL(UnbindTexture)(const textureReference *t) { return t->mycel_bound = {}, (MYCEL_STATUS)0; }
MYCEL_CALL(UnbindTexture)(const textureReference &t) { return MYCEL_API(UnbindTexture)(&t); }

// ---- fetches ----

namespace mycel_textures {
// As in a GPU, a fetch gives a word for each channel, and the type that the kernel asks for only names these bits.
struct words { unsigned of[4]; };
MYCEL_INLINE unsigned word_of(float x) { return __builtin_bit_cast(unsigned, x); }
MYCEL_INLINE float float_of(unsigned word) { return __builtin_bit_cast(float, word); }

MYCEL_INLINE unsigned widen_half(unsigned half)
{
    const unsigned rest = half & 0x7fff;
    const unsigned size = rest < 0x400 ? word_of(rest * 0x1p-24f) : (rest << 13) + ((rest < 0x7c00 ? 112u : 224u) << 23);
    return half >> 15 << 31 | size;
}

MYCEL_INLINE unsigned read_channel(const mycel_image &image, const char *texel, unsigned k, bool gives_unit_values)
{
    if (k >= image.channels) return 0;
    if (image.bytes == 4) return ((const unsigned *)texel)[k];
    const unsigned bits = image.bytes == 2 ? ((const unsigned short *)texel)[k] : ((const unsigned char *)texel)[k];
    if (image.kind == MYCEL_CHANNEL_FLOAT) return widen_half(bits);
    const int most = (image.bytes == 2 ? 0xffff : 0xff) >> (image.kind == MYCEL_CHANNEL_SIGNED);
    const int number = (int)bits > most ? (int)bits - 2 * (most + 1) : (int)bits;
    return gives_unit_values ? word_of((float)(number < -most ? -most : number) / (float)most) : number;
}

// Outside of the image lies its border.
template <int count> __device__ words read_texel(const mycel_image &image, const mycel_sampler &s, int x, int y)
{
    words w = {};
    const bool gives_floats = image.kind == MYCEL_CHANNEL_FLOAT || s.gives_unit_values;
    const bool is_inside = (unsigned)x < image.width && (unsigned)y < image.height;
    const char *row = (const char *)image.texels + (size_t)(unsigned)y * image.pitch;
    // The usual format has a size that the compiler knows, so it sees that neighbouring threads read neighbouring words.
    if (image.bytes == 4 && image.channels == count && is_inside) {
#pragma unroll
        for (int k = 0; k < count; k++) w.of[k] = ((const unsigned *)row)[(size_t)(unsigned)x * count + k];
        return w;
    }
    const char *texel = row + (size_t)(unsigned)x * (image.channels * image.bytes);
#pragma unroll
    for (int k = 0; k < count; k++)
        w.of[k] = is_inside      ? read_channel(image, texel, k, s.gives_unit_values)
                  : gives_floats ? word_of(s.border[k])
                                 : (unsigned)(int)s.border[k];
    return w;
}

// The two texels around a coordinate, and the weight of the second in 256ths.
struct neighbours { int first, second, weight; };

MYCEL_INLINE neighbours find_neighbours(float x, int size, const mycel_sampler &s, unsigned mode)
{
    if (!s.has_unit_coordinates && mode != MYCEL_ADDRESS_BORDER) mode = MYCEL_ADDRESS_CLAMP;
    if (mode == MYCEL_ADDRESS_WRAP || mode == MYCEL_ADDRESS_MIRROR) {
        const float whole = __builtin_floorf(x);
        const bool turns = mode == MYCEL_ADDRESS_MIRROR && __builtin_floorf(whole / 2) != whole / 2;
        x = turns ? 1 - (x - whole) : x - whole;
    }
    if (s.has_unit_coordinates) x *= (float)size;
    x = x != x ? 0 : x < -1 ? -1 : x > (float)(size + 1) ? (float)(size + 1) : x;
    const float whole = __builtin_floorf(x);
    const int steps = s.filters ? (int)__builtin_rintf((x - whole) * 256) - 128 : 0;
    const int first = (int)whole + (steps >> 8);
    const auto place = [=](int i) {
        if (mode == MYCEL_ADDRESS_BORDER) return i;
        if (mode == MYCEL_ADDRESS_WRAP) return i < 0 ? size - 1 : i >= size ? 0 : i;
        return i < 0 ? 0 : i >= size ? size - 1 : i;
    };
    return {place(first), place(first + 1), steps & 255};
}

// Each product is exact in a double. Texels without weight are left out, so a point's value is the texel's own bits.
template <int count>
__device__ words sample(const mycel_image &image, const mycel_sampler &s, neighbours x, neighbours y)
{
    if (s.filters && image.channels && image.kind != MYCEL_CHANNEL_FLOAT && !s.gives_unit_values && !image.is_linear)
        __builtin_trap();
    double sums[4] = {};
    words w = {};
#pragma nounroll
    for (int corner = 0; corner < (s.filters ? 4 : 1); corner++) {
        const int weight = (corner & 1 ? x.weight : 256 - x.weight) * (corner & 2 ? y.weight : 256 - y.weight);
        if (!weight) continue;
        w = read_texel<count>(image, s, corner & 1 ? x.second : x.first, corner & 2 ? y.second : y.first);
#pragma unroll
        for (int k = 0; k < count; k++) sums[k] += weight * (double)float_of(w.of[k]);
    }
#pragma unroll
    for (int k = 0; k < count; k++) w.of[k] = x.weight | y.weight ? word_of((float)(sums[k] / 65536)) : w.of[k];
    return w;
}

template <class T> constexpr int channels_in = sizeof(T) / sizeof(typename texel<T>::channel);

template <class T> __device__ T value_of(words w)
{
    typedef typename texel<T>::channel C;
    static_assert(channel_kind<C>::value <= MYCEL_CHANNEL_FLOAT && channels_in<T> != 3,
                  "a texel has 1, 2 or 4 floats, or integers of up to 32 bits");
    T value;
#pragma unroll
    for (int k = 0; k < channels_in<T>; k++)
        ((C *)&value)[k] = channel_kind<C>::value == (int)MYCEL_CHANNEL_FLOAT ? (C)float_of(w.of[k]) : (C)w.of[k];
    return value;
}

template <class T> __device__ T fetch(const mycel_image &image, const mycel_sampler &s, int x)
{
    return value_of<T>(read_texel<channels_in<T>>(image, {0, 0, s.gives_unit_values}, x, 0));
}
template <class T> __device__ T fetch(const mycel_image &image, const mycel_sampler &s, float x)
{
    return value_of<T>(sample<channels_in<T>>(image, s, find_neighbours(x, image.width, s, s.address[0]), {}));
}
template <class T> __device__ T fetch(const mycel_image &image, const mycel_sampler &s, float x, float y)
{
    return value_of<T>(sample<channels_in<T>>(image, s, find_neighbours(x, image.width, s, s.address[0]),
                                              find_neighbours(y, image.height, s, s.address[1])));
}

// A reference without memory gives zeros, and an object that was never created is a fault.
MYCEL_INLINE const mycel_image &image_of(const object &t)
{
    if (!t) __builtin_trap();
    return t.image;
}

template <class T, int mode, int count = channels_in<T>> struct result { typedef T type; };
template <class T> struct result<T, 1, 1> { typedef float type; };
template <class T> struct result<T, 1, 2> { typedef float2 type; };
template <class T> struct result<T, 1, 4> { typedef float4 type; };
#define MYCEL_UNIT_RESULT(T) template <> struct result<T, 1, 1> { typedef float1 type; };
MYCEL_UNIT_RESULT(char1) MYCEL_UNIT_RESULT(uchar1) MYCEL_UNIT_RESULT(short1) MYCEL_UNIT_RESULT(ushort1)

#define MYCEL_FETCH(name, dimensions, parameters, ...)                                                       \
    template <class T> __device__ T name(const object &t, MYCEL_LIST parameters)                             \
    {                                                                                                        \
        return fetch<T>(image_of(t), t.sampler, __VA_ARGS__);                                                \
    }                                                                                                        \
    template <class T> __device__ void name(T *to, const object &t, MYCEL_LIST parameters)                   \
    {                                                                                                        \
        *to = name<T>(t, __VA_ARGS__);                                                                       \
    }                                                                                                        \
    template <class T, MYCEL_API(TextureReadMode) mode>                                                      \
    __device__ typename result<T, mode>::type name(const texture<T, dimensions, mode> &t, MYCEL_LIST parameters) \
    {                                                                                                        \
        return fetch<typename result<T, mode>::type>(t.mycel_bound, sampler_of(t, mode), __VA_ARGS__);       \
    }
MYCEL_FETCH(tex1Dfetch, 1, (int x), x)
MYCEL_FETCH(tex1D, 1, (float x), x)
MYCEL_FETCH(tex2D, 2, (float x, float y), x, y)

#define MYCEL_NO_FETCH(name) template <class T = void, class... A> __device__ T name(const A &...) \
    __attribute__((unavailable("of textures, only tex1Dfetch, tex1D and tex2D are offered")));
MYCEL_NO_FETCH(tex3D) MYCEL_NO_FETCH(tex1DLayered) MYCEL_NO_FETCH(tex2DLayered) MYCEL_NO_FETCH(texCubemap)
MYCEL_NO_FETCH(texCubemapLayered) MYCEL_NO_FETCH(tex2Dgather) MYCEL_NO_FETCH(tex1DLod) MYCEL_NO_FETCH(tex2DLod)
}
