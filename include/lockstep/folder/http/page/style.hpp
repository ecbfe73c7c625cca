// The colours of the page, light and dark, and the parts that several sections use.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset style{"/page.css", R"asset(:root {
  --ground: #f5f6f8;
  --card: #ffffff;
  --sunken: #f2f3f6;
  --line: #e1e4ea;
  --text: #171a21;
  --quiet: #596170;
  --accent: #3451d1;
  --good: #11733f;
  --warn: #a34e00;
  --bad: #bb2530;
  --shadow: 0 1px 2px #171a210d;
  --mono: ui-monospace, "SF Mono", "Cascadia Mono", "DejaVu Sans Mono", monospace;
}
@media (prefers-color-scheme: dark) {
  :root {
    --ground: #0e1014;
    --card: #171a20;
    --sunken: #20242c;
    --line: #2a2f39;
    --text: #eceef2;
    --quiet: #9ea6b4;
    --accent: #93a8ff;
    --good: #52cf8c;
    --warn: #f0b64f;
    --bad: #ff8b8b;
    --shadow: none;
  }
}

[data-tone] {
  --tone: var(--quiet);
  --tint: color-mix(in srgb, var(--tone) 11%, var(--card));
}
[data-tone="good"] {
  --tone: var(--good);
}
[data-tone="busy"] {
  --tone: var(--accent);
}
[data-tone="warn"] {
  --tone: var(--warn);
}
[data-tone="bad"] {
  --tone: var(--bad);
}

* {
  box-sizing: border-box;
  min-width: 0;
  margin: 0;
  padding: 0;
}
body {
  max-width: 72rem;
  margin: auto;
  padding: 0 2rem 3rem;
  background: var(--ground);
  color: var(--text);
  font:
    0.875rem / 1.45 Inter,
    system-ui,
    sans-serif;
  overflow-wrap: anywhere;
}
main {
  display: grid;
  gap: 1.75rem;
}
ul,
ol {
  list-style: none;
}
h2,
h3 {
  font-size: 0.9375rem;
  font-weight: 600;
}
button,
input {
  border: 0;
  background: none;
  color: inherit;
  font: inherit;
  text-align: left;
}
button {
  cursor: pointer;
}
small {
  color: var(--quiet);
  font-size: 0.8125rem;
}
time,
.size {
  color: var(--quiet);
  font-size: 0.8125rem;
  font-variant-numeric: tabular-nums;
  white-space: nowrap;
}
:focus-visible {
  outline: 2px solid var(--accent);
  outline-offset: -2px;
  border-radius: 6px;
}
[hidden] {
  /* biome-ignore lint/complexity/noImportantStyles: the attribute must win over every rule for an id */
  display: none !important;
}

.unseen {
  position: absolute;
  width: 0;
  height: 0;
}
.card {
  border: 1px solid var(--line);
  border-radius: 12px;
  background: var(--card);
  box-shadow: var(--shadow);
}
.title {
  display: flex;
  flex-wrap: wrap;
  gap: 0 0.75rem;
  align-items: baseline;
  margin: 0 2px 0.625rem;
}
.title p {
  color: var(--tone, var(--quiet));
  font-size: 0.8125rem;
}
.rows > li {
  padding: 0.875rem 1.25rem;
}
.rows > li + li {
  border-top: 1px solid var(--line);
}
.note {
  padding: 1rem 1.25rem;
  color: var(--quiet);
}
.note:only-child {
  padding: 4rem 1.25rem;
  text-align: center;
}
.icon {
  flex: none;
  width: 1.125rem;
  height: 1.125rem;
  fill: none;
  stroke: currentcolor;
  stroke-width: 1.7;
  stroke-linecap: round;
  stroke-linejoin: round;
}
.disc {
  display: grid;
  flex: none;
  place-items: center;
  width: 1.5rem;
  height: 1.5rem;
  border-radius: 50%;
  background: var(--tint);
  color: var(--tone);
  .icon {
    width: 62%;
    height: 62%;
    stroke-width: 2.6;
  }
}
.badge {
  flex: none;
  padding: 0.0625rem 0.5rem;
  border-radius: 1rem;
  background: var(--tint);
  color: var(--tone);
  font-size: 0.75rem;
  font-weight: 500;
  white-space: nowrap;
}
.name {
  font-weight: 500;
  white-space: pre-wrap;
}
.escape {
  padding: 0 2px;
  border-radius: 3px;
  background: var(--sunken);
  color: var(--warn);
  font: 0.85em var(--mono);
}
.tool {
  display: grid;
  flex: none;
  place-items: center;
  width: 2rem;
  height: 2rem;
  border-radius: 6px;
  color: var(--quiet);
  &:hover {
    background: var(--line);
    color: var(--text);
  }
}
.action {
  flex: none;
  padding: 0.4375rem 0.875rem;
  border: 1px solid var(--line);
  border-radius: 8px;
  font-weight: 500;
  text-align: center;
  outline-offset: 2px;
  &:hover {
    background: var(--sunken);
  }
  &.main {
    border-color: transparent;
    background: var(--accent);
    color: var(--card);
  }
  &.main:hover {
    background: color-mix(in srgb, var(--accent) 85%, var(--text));
  }
}
.command {
  display: grid;
  gap: 0.125rem 0.75rem;
  align-items: center;
  div {
    display: flex;
    align-items: center;
    padding-left: 0.75rem;
    border-radius: 8px;
    background: var(--sunken);
  }
  code {
    flex: 1;
    padding: 0.375rem 0;
    font: 0.78rem / 1.5 var(--mono);
    white-space: pre-wrap;
  }
}
)asset"};

}  // namespace lockstep::detail::page
