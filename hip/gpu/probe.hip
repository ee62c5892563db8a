// The only kernel in the images of a build without llm/ (build/gpu.zig). It is loaded, and never launched.
extern "C" __attribute__((global)) void mycel_probe()
{
}
