// The script that formats paths, shell words, numbers and times.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset text_script{"/page-text.js", R"asset(/**
 * The bytes of a path, one in each character. File names need not be UTF-8.
 * @typedef {string} RawPath
 */

/** Characters that are invisible, or that reorder or break the text around them. */
export const INVISIBLE = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;

/** @type {(character: string) => string} */
const hex = (character) => (character.codePointAt(0) ?? 0).toString(16).padStart(2, "0");

/** @type {(character: string) => string} */
export const escaped = (character) => (character < "\x80" ? `\\x${hex(character)}` : `\\u{${hex(character)}}`);

/** @type {(item: {path: string, path_base64?: string}) => RawPath} */
export function rawPath(item) {
  if (item.path_base64) return atob(item.path_base64);
  return Array.from(new TextEncoder().encode(item.path), (byte) => String.fromCharCode(byte)).join("");
}

/** @type {(path: RawPath) => string} */
export const percentEncoded = (path) => path.replace(/[^\w./-]/g, (byte) => `%${hex(byte)}`);

/** @type {(path: RawPath) => string | null} */
function fromUtf8(path) {
  try {
    return decodeURIComponent(percentEncoded(path));
  } catch {
    return null;
  }
}

/** @type {(path: RawPath) => string} */
export const pathText = (path) => fromUtf8(path) ?? path.replace(/[\x80-\xff]/g, (byte) => `\\x${hex(byte)}`);

/** @type {(path: RawPath) => RawPath} */
export const parentOf = (path) => path.slice(0, Math.max(0, path.lastIndexOf("/")));

/** @type {(path: RawPath) => RawPath} */
export const nameOf = (path) => path.slice(path.lastIndexOf("/") + 1);

/**
 * The deepest path that has both at or below it.
 * @type {(a: RawPath, b: RawPath) => RawPath}
 */
export const commonPath = (a, b) => (a === "" || `${b}/`.startsWith(`${a}/`) ? a : commonPath(parentOf(a), b));

/**
 * Quotes a path as one word of a shell command that is no option. The result has only visible characters.
 * @type {(path: RawPath) => string}
 */
export function shellWord(path) {
  const word = path === "" ? "." : path.replace(/^-/, "./-");
  if (/^[\w./-]+$/.test(word)) return word;
  const text = fromUtf8(word);
  // Some shells read a backslash between single quotes as an escape.
  if (text !== null && !INVISIBLE.test(text) && !text.includes("\\")) return `'${text.replaceAll("'", "'\\''")}'`;
  // Octal escapes have a fixed length, so a digit may follow them.
  return `$'${word.replace(/[^\w./ -]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`)}'`;
}

/** @type {(number: number) => string} */
export const grouped = (number) => number.toLocaleString("en");

/** @type {(count: number, noun: string) => string} */
export const counted = (count, noun) => `${grouped(count)} ${noun}${count === 1 ? "" : "s"}`;

/** @type {(text: string) => string} */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @type {(bytes: number) => string} */
export function sizeText(bytes) {
  if (bytes < 1024) return counted(bytes, "byte");
  const power = Math.min(5, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** power).toFixed(1)} ${"KMGTP"[power - 1]}iB`;
}

/** @type {(ms: number) => string} */
export function timeLeftText(ms) {
  const [seconds, minutes] = [Math.ceil(ms / 1000), Math.ceil(ms / 60_000)];
  if (seconds < 100) return `${seconds} s`;
  return `${minutes < 60 ? "" : `${grouped(Math.floor(minutes / 60))} h `}${minutes % 60} min`;
}

/**
 * The time of day, with the date unless that is today.
 * @type {(time: Date) => string}
 */
export function timeText(time) {
  const clock = time.toLocaleTimeString("en-GB");
  if (time.toDateString() === new Date().toDateString()) return clock;
  return `${time.toLocaleDateString("en", { month: "short", day: "numeric" })}, ${clock}`;
}
)asset"};

}  // namespace lockstep::detail::page
