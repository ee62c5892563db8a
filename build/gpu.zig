//! The GPUs' images: llm/hip/gpu/kernels/kernels.hip compiled by Zig's own clang for each target, and one object that holds them all
//! with their table (hip/gpu/gpu_images.h: gpu_images). No SDK of AMD's or NVIDIA's takes part. `zig clang` cannot link AMD's in one
//! step, so they are compiled to assembly, assembled and linked apart.
//!
//! To add a target, add a line to the table below. For PTX, name the oldest architecture that you want to support: the
//! driver compiles it for newer ones. At run time, the last image that the driver accepts is used. A new family of AMD
//! needs its matrix unit in llm/hip/gpu/kernels/matrix_units.h, and that instruction's emulation in
//! tests/fake/matrix_units.c.
const std = @import("std");
const sources = @import("sources.zig");

const Target = struct {
    name: []const u8,
    amd: bool,
    ptx: []const u8 = "",
    code_object: []const u8 = "5",
    /// Whose assembly it gets, since compiling takes most of the time: an AMD card that of its family, an older NVIDIA
    /// card that of the newer ones.
    family: ?[]const u8 = null,

    /// Whether it has the kernels tiles_matrix and int8_matrix (llm/hip/gpu/kernels/matrix_units.h).
    fn hasMatrixUnits(target: Target) bool {
        return if (target.amd) !std.mem.startsWith(u8, target.name, "gfx10") else std.mem.eql(u8, target.name, "sm_80");
    }
};

/// The last that the driver takes is used. Those of a family, which ROCm knows from 6.4 on, are the same code as those of
/// one of its cards, which older drivers take: a line for each card that people have. PTX is compiled by the driver for
/// any GPU from its number up; its version says how old that driver may be: 6.3 is CUDA 10.0's, 7.0 is 11.0's.
const targets = [_]Target{
    .{ .name = "sm_61", .amd = false, .ptx = "6.3", .family = "sm_80" }, // GTX 10, P40, V100: the first with dp4a
    .{ .name = "sm_75", .amd = false, .ptx = "6.3", .family = "sm_80" },
    .{ .name = "sm_80", .amd = false, .ptx = "7.0" },
    .{ .name = "gfx9-4-generic", .amd = true, .code_object = "6" }, // MI350 beside MI300
    .{ .name = "gfx10-3-generic", .amd = true, .code_object = "6" },
    .{ .name = "gfx11-generic", .amd = true, .code_object = "6" },
    .{ .name = "gfx12-generic", .amd = true, .code_object = "6" }, // RX 9060
    .{ .name = "gfx90a", .amd = true },
    .{ .name = "gfx942", .amd = true, .family = "gfx9-4-generic" },
    .{ .name = "gfx1030", .amd = true, .family = "gfx10-3-generic" }, // RX 6800 to 6950
    .{ .name = "gfx1031", .amd = true, .family = "gfx10-3-generic" }, // RX 6700
    .{ .name = "gfx1032", .amd = true, .family = "gfx10-3-generic" }, // RX 6600
    .{ .name = "gfx1034", .amd = true, .family = "gfx10-3-generic" }, // RX 6400, 6500
    .{ .name = "gfx1035", .amd = true, .family = "gfx10-3-generic" }, // 680M
    .{ .name = "gfx1100", .amd = true, .family = "gfx11-generic" }, // RX 7900
    .{ .name = "gfx1101", .amd = true, .family = "gfx11-generic" }, // RX 7700, 7800
    .{ .name = "gfx1102", .amd = true, .family = "gfx11-generic" }, // RX 7600
    .{ .name = "gfx1103", .amd = true, .family = "gfx11-generic" }, // 780M
    .{ .name = "gfx1150", .amd = true, .family = "gfx11-generic" }, // 890M: Strix Point
    .{ .name = "gfx1151", .amd = true, .family = "gfx11-generic" }, // 8060S: Strix Halo
    .{ .name = "gfx1201", .amd = true, .family = "gfx12-generic" }, // RX 9070
};

/// What the images hold. A GPU is usable if its driver accepts one, so the runtime alone carries an empty kernel.
pub const Kernels = enum { model, probe };

/// The command that compiles a source to the target's assembly. -ffp-contract=off: a fused multiply-add is written as one or isn't one (docs/specs/numerics.md).
fn compiler(b: *std.Build, source: []const u8, target: Target) *std.Build.Step.Run {
    const include = b.pathJoin(&.{ b.graph.zig_lib_directory.path orelse ".", "include" });
    const run = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "-x", if (target.amd) "hip" else "cuda" });
    run.setName(b.fmt("kernels for {s}", .{target.name}));
    run.addArg(b.fmt("{s}={s}", .{ if (target.amd) "--offload-arch" else "--cuda-gpu-arch", target.name }));
    run.addArgs(&.{ "--cuda-device-only", "-nogpulib", "-nogpuinc", "-nostdinc", "-isystem", include, "-ffreestanding" });
    run.addArgs(&.{ "-std=c++20", "-fno-exceptions", "-O3", "-ffp-contract=off", "-Wall", "-Wextra", "-Werror" });
    run.addArg("-fuse-cuid=none"); // a hash of the folder it was built in, otherwise
    if (target.amd) run.addArg(codeObject(b, target)) else run.addArgs(&.{ "-Xclang", "-target-feature", "-Xclang", ptxFeature(b, target) });
    // Where clang finds a toolkit, it raises the PTX version to that one's, which older drivers refuse.
    if (!target.amd) run.addArg("--cuda-path=/nonexistent");
    run.addPrefixedDirectoryArg("-I", b.path("."));
    run.addArg("-S");
    run.addFileArg(b.path(source));
    return run;
}

fn compile(b: *std.Build, kernels: Kernels, target: Target) std.Build.LazyPath {
    const run = compiler(b, if (kernels == .model) "llm/hip/gpu/kernels/kernels.hip" else "hip/gpu/probe.hip", target);
    if (kernels == .model) {
        for (sources.filesIn(b, "llm/hip/gpu/kernels", ".h")) |file| run.addFileInput(b.path(b.fmt("llm/hip/gpu/kernels/{s}", .{file})));
        for ([_][]const u8{ "llm/hip/gpu/gpu_args.h", "llm/hip/kernels.h", "llm/hip/int8.h", "llm/hip/weight.h", "hip/polynomial.h", "llm/hip/kept.h", "llm/hip/kept_round.h", "llm/hip/grids.h" }) |file| run.addFileInput(b.path(file));
    }
    run.addArg("-o");
    const assembly = run.addOutputFileArg(b.fmt("{s}.s", .{target.name}));
    return if (target.amd or kernels == .probe) assembly else masked(b, assembly, target);
}

/// The object with libmycel's helper kernels, as PTX for the oldest target. python/wheel_builder.py makes the same.
pub fn helpers(b: *std.Build, arch: std.Target.Cpu.Arch) std.Build.LazyPath {
    const kernels = compiler(b, "hip/arrays/gpus/gpu_helpers.hip", targets[0]);
    for ([_][]const u8{ "hip/arrays/gpus/gpu_helper_args.h", "hip/user/device/address_table.h", "hip/user/device/sums.inc" }) |file| kernels.addFileInput(b.path(file));
    kernels.addArg("-o");
    const ptx = kernels.addOutputFileArg("gpu_helpers.ptx");
    const run = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "-c", b.fmt("--target={s}-linux-gnu", .{@tagName(arch)}) });
    run.setName("helper kernels");
    run.addPrefixedDirectoryArg("-I", ptx.dirname());
    run.addFileInput(ptx);
    run.addFileArg(b.path("build/gpu_helpers.S"));
    run.addArg("-o");
    return run.addOutputFileArg("gpu_helpers.o");
}

/// PTX without the stores that NVIDIA's compiler gets wrong (hip/user/passes/ptx_stores.h).
fn masked(b: *std.Build, ptx: std.Build.LazyPath, target: Target) std.Build.LazyPath {
    const root = b.createModule(.{ .target = b.graph.host, .optimize = .ReleaseFast, .link_libc = true, .strip = true });
    root.addIncludePath(b.path("."));
    root.addCSourceFiles(.{ .files = &.{ "build/ptx_stores.c", "hip/user/passes/ptx_stores.c" }, .flags = &.{"-D_GNU_SOURCE"} });
    const run = b.addRunArtifact(b.addExecutable(.{ .name = "ptx-stores", .root_module = root }));
    run.setStdIn(.{ .lazy_path = ptx });
    return run.captureStdOut(.{ .basename = b.fmt("{s}.s", .{target.name}) });
}

/// "7.0" is +ptx70.
fn ptxFeature(b: *std.Build, target: Target) []const u8 {
    return b.fmt("+ptx{s}{s}", .{ target.ptx[0..1], target.ptx[2..] });
}

fn codeObject(b: *std.Build, target: Target) []const u8 {
    return b.fmt("-mcode-object-version={s}", .{target.code_object});
}

/// A family's assembly as that of one of its cards: only what names the target differs. NVIDIA's older ones lose the
/// blocks that share a multiprocessor, for which they have no room (llm/hip/gpu/kernels/target.h), and the kernels for matrix units.
fn renamed(b: *std.Build, assembly: std.Build.LazyPath, family: []const u8, target: Target) std.Build.LazyPath {
    const run = b.addSystemCommand(&.{ "sed", "-e", b.fmt("s/{s}/{s}/g", .{ family, target.name }) });
    if (target.amd)
        run.addArgs(&.{ "-e", b.fmt("s/^\\(\t.amdhsa_code_object_version\\) .*/\\1 {s}/", .{target.code_object}) })
    else
        run.addArgs(&.{ "-e", b.fmt("s/^\\.version .*/.version {s}/", .{target.ptx}), "-e", "/^\\.minnctapersm 2/d" });
    if (!target.amd and !target.hasMatrixUnits()) run.addArgs(&.{ "-e", "/^\\.visible \\.entry mycel_\\(tiles\\|int8\\)_matrix(/,/^}/d", "-e", "/mycel_\\(tiles\\|int8\\)_matrix/d" });
    run.addFileArg(assembly);
    return run.captureStdOut(.{ .basename = b.fmt("{s}.s", .{target.name}) });
}

/// AMD's driver takes a linked code object, NVIDIA's the assembly.
fn image(b: *std.Build, target: Target, assembly: std.Build.LazyPath) std.Build.LazyPath {
    if (!target.amd) return assembly;
    const assemble = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "--target=amdgcn-amd-amdhsa", codeObject(b, target) });
    assemble.addArgs(&.{ b.fmt("-mcpu={s}", .{target.name}), "-c" });
    assemble.addFileArg(assembly);
    assemble.addArg("-o");
    const assembled = assemble.addOutputFileArg(b.fmt("{s}.o", .{target.name}));
    const link = b.addSystemCommand(&.{ b.graph.zig_exe, "ld.lld", "-shared", "--no-undefined" });
    link.addFileArg(assembled);
    link.addArg("-o");
    return link.addOutputFileArg(b.fmt("{s}.hsaco", .{target.name}));
}

fn find(name: []const u8) usize {
    for (targets, 0..) |target, i| if (std.mem.eql(u8, target.name, name)) return i;
    unreachable;
}

/// Every image under its target's name, for tests that look into them.
pub fn folder(b: *std.Build, kernels: Kernels) std.Build.LazyPath {
    const files = b.addWriteFiles();
    var assembly: [targets.len]std.Build.LazyPath = undefined;
    for (targets, 0..) |target, i| if (target.family == null) {
        assembly[i] = compile(b, kernels, target);
    };
    for (targets, 0..) |target, i| {
        if (target.family) |family| assembly[i] = renamed(b, assembly[find(family)], family, target);
        _ = files.addCopyFile(image(b, target, assembly[i]), target.name);
    }
    return files.getDirectory();
}

/// The object with the images and their table: struct gpu_image { name, amd, matrix_units, bytes, size }. Without
/// `images` the table is empty, by which the program knows that it is the tour's build (tools/cli/tour_build.h).
pub fn object(b: *std.Build, images: ?std.Build.LazyPath, arch: std.Target.Cpu.Arch) std.Build.LazyPath {
    const held = targets[0..if (images == null) 0 else targets.len];
    var text = std.ArrayList(u8).empty;
    const a = b.allocator;
    text.appendSlice(a, ".section .rodata\n") catch @panic("OOM");
    for (held, 0..) |target, i| {
        text.appendSlice(a, b.fmt(
            "name{0d}: .asciz \"{1s}\"\n.balign 4096\nimage{0d}: .incbin \"{1s}\"\nend{0d}: .byte 0\n",
            .{ i, target.name },
        )) catch @panic("OOM");
    }
    text.appendSlice(a, b.fmt(".globl gpu_image_count\n.balign 4\ngpu_image_count: .long {d}\n", .{held.len})) catch @panic("OOM");
    text.appendSlice(a, ".section .data.rel.ro,\"aw\"\n.globl gpu_images\n.balign 8\ngpu_images:\n") catch @panic("OOM");
    for (held, 0..) |target, i| {
        text.appendSlice(a, b.fmt(
            ".quad name{0d}\n.byte {1d}, {2d}\n.balign 8\n.quad image{0d}, end{0d} - image{0d}\n",
            .{ i, @intFromBool(target.amd), @intFromBool(target.hasMatrixUnits()) },
        )) catch @panic("OOM");
    }
    text.appendSlice(a, ".section .note.GNU-stack,\"\",%progbits\n") catch @panic("OOM");
    const source = b.addWriteFiles().add("images.S", text.items);
    const run = b.addSystemCommand(&.{ b.graph.zig_exe, "clang", "-c", b.fmt("--target={s}-linux-gnu", .{@tagName(arch)}) });
    run.setName("kernels' images");
    if (images) |place| for ([_][]const u8{ "-Wa,-I", "-I" }) |flag| run.addPrefixedDirectoryArg(flag, place);
    run.addFileArg(source);
    run.addArg("-o");
    return run.addOutputFileArg("images.o");
}
