// The layout of the sections of the page, wide and narrow.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset layout{"/page-layout.css", R"asset(header {
  display: flex;
  gap: 1.5rem;
  align-items: center;
  justify-content: space-between;
  padding: 1.375rem 2px;
}
.brand {
  display: flex;
  flex: none;
  gap: 0.625rem;
  align-items: center;
  font-size: 1.0625rem;
  font-weight: 600;
  letter-spacing: -0.01em;
}
#place {
  overflow: hidden;
  color: var(--quiet);
  text-overflow: ellipsis;
  white-space: nowrap;
}

#verdict {
  overflow: hidden;
}
.judgement {
  display: flex;
  gap: 1.25rem;
  align-items: center;
  padding: 1.75rem;
  background: linear-gradient(100deg, var(--tint), var(--card) 75%);
  .disc {
    width: 3.5rem;
    height: 3.5rem;
    background: var(--tone);
    color: var(--card);
  }
  h1 {
    font-size: 1.875rem;
    font-weight: 650;
    letter-spacing: -0.025em;
    line-height: 1.2;
  }
  p {
    margin-top: 0.125rem;
    color: var(--quiet);
    font-size: 1rem;
  }
}
#mark {
  flex: none;
}
#to-attention {
  margin-left: auto;
  padding: 0.375rem 0.875rem;
  font-size: 0.875rem;
  text-decoration: none;
  &:hover {
    text-decoration: underline;
  }
}
#figures {
  display: grid;
  grid-template-columns: repeat(4, 1fr);
  gap: 1px;
  background: var(--line);
  div {
    margin-top: 1px;
    padding: 0.875rem 1.75rem;
    background: var(--card);
  }
  dt {
    color: var(--quiet);
    font-size: 0.8125rem;
  }
  dd {
    font-size: 1.0625rem;
    font-weight: 600;
  }
}

#attention > li:not(.note) {
  display: grid;
  grid-template-columns: 6rem 1fr;
  gap: 0.5rem 0.75rem;
  place-items: baseline start;
  > div {
    display: grid;
    gap: 0.375rem;
    width: 100%;
  }
  p {
    color: var(--quiet);
  }
  .name {
    display: block;
    color: var(--text);
  }
  .command {
    grid-template-columns: 8.5rem 1fr;
  }
  .action {
    justify-self: start;
    margin: 0.25rem 0;
  }
}

#nodes {
  display: grid;
  grid-template-columns: repeat(auto-fit, minmax(15rem, 1fr));
  gap: 1rem;
  li {
    display: flex;
    flex-direction: column;
    gap: 0.625rem;
    padding: 1rem 1.25rem;
  }
  li[data-tone="bad"],
  li[data-tone="warn"] {
    border-color: color-mix(in srgb, var(--tone) 50%, var(--card));
  }
  .who {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem 0.5rem;
    align-items: baseline;
  }
  .who small {
    flex: 1 0 auto;
  }
  .how {
    display: flex;
    flex: 1;
    gap: 0.5rem;
    color: var(--tone);
    font-weight: 500;
    line-height: 1.5rem;
  }
  .facts {
    display: flex;
    flex-wrap: wrap;
    gap: 0 1rem;
    justify-content: space-between;
  }
}

#locks li,
#transfers li {
  display: grid;
  grid-template-columns: 1fr auto;
  gap: 0.5rem 1rem;
  align-items: baseline;
  p {
    display: flex;
    flex-wrap: wrap;
    grid-column: 1 / -1;
    gap: 0 1rem;
    justify-content: space-between;
  }
}
progress {
  grid-column: 1 / -1;
  width: 100%;
  height: 6px;
  overflow: hidden;
  border: 0;
  border-radius: 3px;
  background: var(--line);
  appearance: none;
  &::-webkit-progress-bar {
    background: var(--line);
  }
  &::-webkit-progress-value {
    background: var(--accent);
  }
  &::-moz-progress-bar {
    background: var(--accent);
  }
}

#locked {
  display: flex;
  flex-wrap: wrap;
  gap: 1rem;
  align-items: center;
  padding: 1.25rem;
  > .icon {
    width: 1.5rem;
    height: 1.5rem;
    color: var(--quiet);
  }
  p {
    color: var(--quiet);
  }
  > div {
    flex: 1 1 14rem;
  }
}
#unlock {
  max-width: 18rem;
}

#history {
  display: grid;
  grid-template-columns: 1fr 1fr;
  gap: 1.75rem 1rem;
}
.pane {
  display: flex;
  flex-direction: column;
  height: 25rem;
  overflow: hidden;
}
.scrolls {
  flex: 1;
  padding: 0.375rem;
  overflow-y: auto;
  scrollbar-width: thin;
}
.row {
  display: flex;
  gap: 0.75rem;
  align-items: center;
  width: 100%;
  min-height: 2.25rem;
  padding: 0.125rem 0.375rem 0.125rem 0.875rem;
  border-radius: 8px;
  > .icon {
    color: var(--quiet);
  }
  > .name,
  .what {
    flex: 1;
  }
  .what small {
    display: block;
  }
  &:is(button):hover {
    background: var(--sunken);
  }
}
#changes .row {
  padding: 0.375rem 0.875rem;
}
#files {
  .action {
    padding: 0.1875rem 0.625rem;
    color: var(--accent);
    font-size: 0.8125rem;
  }
  button.row {
    padding-right: 0.875rem;
  }
  button.row > .icon {
    color: var(--accent);
  }
}
.travel {
  display: flex;
  flex-wrap: wrap;
  gap: 0.5rem;
  align-items: center;
  padding: 0.75rem 1.25rem;
  border-bottom: 1px solid var(--line);
}
#index {
  flex: 1 1 7rem;
  height: 2rem;
  margin-right: 0.25rem;
  accent-color: var(--accent);
}
#time,
#now {
  height: 2rem;
  padding: 0 0.625rem;
  border: 1px solid var(--line);
  border-radius: 8px;
  font-size: 0.8125rem;
}
#now {
  font-weight: 500;
}
#now[aria-pressed="true"] {
  border-color: var(--accent);
  background: var(--accent);
  color: var(--card);
}
#crumbs {
  display: flex;
  flex-wrap: wrap;
  align-items: center;
  padding: 0.5rem 0.875rem 0;
  color: var(--quiet);
  button {
    padding: 0.25rem 0.375rem;
    border-radius: 6px;
  }
  button:hover {
    background: var(--sunken);
  }
  button:last-child {
    color: var(--text);
  }
}
#restore:not(:empty) {
  padding: 0.625rem 1.25rem 0.875rem;
  border-top: 1px solid var(--line);
}

#question {
  width: 30rem;
  margin: auto;
  padding: 1.5rem;
  box-shadow: 0 1rem 3rem #0000004d;
  color: inherit;
  &::backdrop {
    background: #0e101499;
  }
  h2 {
    font-size: 1.125rem;
  }
  > p {
    color: var(--quiet);
  }
}
#versions {
  margin: 1rem 0;
  .row {
    padding: 0.625rem 0.875rem;
    border-radius: 0;
  }
}
#outcome:not(:empty) {
  margin-top: 1rem;
  padding: 0.625rem 0.875rem;
  border-radius: 8px;
  background: var(--tint);
  color: var(--tone);
}
#choices {
  display: flex;
  gap: 0.5rem;
  justify-content: end;
  margin-top: 1.25rem;
}

#toast:not(:empty) {
  position: fixed;
  inset: auto 1rem 1.5rem;
  width: fit-content;
  margin: auto;
  padding: 0.625rem 1rem;
  border-radius: 10px;
  background: var(--text);
  color: var(--ground);
}

@media (max-width: 54rem) {
  #history {
    grid-template-columns: 1fr;
  }
  .pane {
    height: auto;
    max-height: 30rem;
  }
}
@media (max-width: 40rem) {
  body {
    padding: 0 1rem 2rem;
  }
  .judgement {
    flex-wrap: wrap;
    gap: 0.75rem 1rem;
    padding: 1.25rem;
    > div {
      flex: 1 1 70%;
    }
    .disc {
      width: 2.75rem;
      height: 2.75rem;
    }
    h1 {
      font-size: 1.5rem;
    }
    p {
      font-size: 0.875rem;
    }
  }
  #figures {
    grid-template-columns: 1fr 1fr;
    row-gap: 0;
    div {
      padding: 0.75rem 1.25rem;
    }
  }
  #attention > li:not(.note),
  #attention > li:not(.note) .command {
    grid-template-columns: 1fr;
  }
  #choices {
    flex-direction: column;
  }
  #nodes {
    gap: 0.625rem;
  }
  #index {
    flex-basis: 100%;
  }
  #time {
    flex: 1;
  }
  #to-attention {
    margin-left: 3.75rem;
  }
  .row {
    min-height: 2.75rem;
  }
  .tool {
    width: 2.5rem;
    height: 2.5rem;
  }
}
)asset"};

}  // namespace lockstep::detail::page
