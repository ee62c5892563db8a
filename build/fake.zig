//! The library that plays a GPU's driver in tests (tests/fake): the driver's calls, and the kernels for this machine,
//! translated from their PTX for NVIDIA's side and compiled from their source for AMD's.
const std = @import("std");
const layers = @import("layers.zig");
const sources = @import("sources.zig");

/// The PTX as C, compiled. -O1 takes a few seconds; without it, tests take several times as long.
fn translated(b: *std.Build, target: std.Build.ResolvedTarget, images: std.Build.LazyPath) std.Build.LazyPath {
    const translate = b.addSystemCommand(&.{"python3"});
    translate.setName("PTX to C");
    translate.addFileArg(b.path("tests/fake/ptx2c.py"));
    translate.setStdIn(.{ .lazy_path = images.path(b, "sm_80") });
    var query = target.query;
    if (target.result.cpu.arch == .x86_64 and b.graph.host.result.cpu.has(.x86, .fma)) query.cpu_features_add = std.Target.x86.featureSet(&.{.fma});
    const root = b.createModule(.{ .target = b.resolveTargetQuery(query), .optimize = .ReleaseFast, .link_libc = true, .pic = true, .strip = true });
    root.addIncludePath(b.path("."));
    root.addCSourceFile(.{
        .file = translate.captureStdOut(.{ .basename = "ptx.c" }),
        .flags = &.{ "-O1", "-w", "-include", "tests/fake/ptx.h", "-fvisibility=hidden", "-ffp-contract=off", "-fwrapv", "-fno-strict-aliasing", "-fno-math-errno" },
    });
    return b.addObject(.{ .name = b.fmt("ptx-{x}", .{std.hash.Wyhash.hash(0, sources.textOf(b, "tests/fake/ptx.h"))}), .root_module = root }).getEmittedBin();
}

pub fn library(b: *std.Build, target: std.Build.ResolvedTarget, images: std.Build.LazyPath) std.Build.LazyPath {
    const root = b.createModule(.{ .target = target, .optimize = .ReleaseFast, .link_libc = true, .pic = true });
    root.addIncludePath(b.path("."));
    root.addAfterIncludePath(.{ .cwd_relative = "/usr/include" });
    root.addAfterIncludePath(.{ .cwd_relative = b.fmt("/usr/include/{s}-linux-gnu", .{@tagName(target.result.cpu.arch)}) });
    for (sources.cFiles(b, "tests/fake")) |file| {
        root.addCSourceFile(.{ .file = b.path(b.fmt("tests/fake/{s}", .{file})), .flags = &(layers.flags ++ .{"-Wno-missing-prototypes"}) });
    }
    // What AMD's side needs to run a user's kernel as it was compiled for the CPU; the linker drops the rest.
    // Its thread-local variables mustn't lie on the heap, which is hidden from kernels.
    for ([_][]const u8{ "hip/user/formats/bundle.c", "hip/user/formats/buffers.c", "hip/user/cpu/cpu_image.c", "core/bytes.c", "core/check.c", "core/cpu.c" }) |file| {
        root.addCSourceFile(.{ .file = b.path(file), .flags = &(layers.flags ++ .{ "-fvisibility=hidden", "-ftls-model=initial-exec", "-ffunction-sections", "-fdata-sections" }) });
    }
    const cpp = &[_][]const u8{ "-std=c++20", "-g0", "-fno-exceptions", "-fno-rtti", "-ffp-contract=off", "-Wall", "-Wextra", "-Werror" };
    for ([_][]const u8{ "tests/fake/kernels.cpp", "tests/fake/program_kernel.cpp" }) |file| root.addCSourceFile(.{ .file = b.path(file), .flags = cpp });
    root.addCSourceFile(.{ .file = sources.stampOf(b, &.{ "tests/fake", "hip", "hip/gpu", "llm/hip", "llm/hip/gpu", "llm/hip/gpu/kernels", "hip/user/cpu", "hip/user/device", "hip/user/formats", "hip/user/analysis", "hip/user/compiler" }), .flags = &layers.flags });
    root.addObjectFile(translated(b, target, images));
    root.linkSystemLibrary("m", .{ .use_pkg_config = .no });
    return b.addLibrary(.{ .name = "fakegpu", .linkage = .dynamic, .root_module = root }).getEmittedBin();
}
