// The markup of the page. The scripts fill it.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset markup{"/", R"asset(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Lockstep</title>
<link rel="icon" href="/page.svg">
<link rel="stylesheet" href="/page.css">
<link rel="stylesheet" href="/page-layout.css">
<script type="module" src="/page.js"></script>
</head>
<body>
<svg class="unseen" aria-hidden="true">
  <symbol id="icon-good" viewBox="0 0 24 24"><path d="m5.5 12.5 4.3 4.3 8.7-9.3"/></symbol>
  <symbol id="icon-busy" viewBox="0 0 24 24"><path d="M5 8.5h14L15.5 5M19 15.5H5L8.5 19"/></symbol>
  <symbol id="icon-warn" viewBox="0 0 24 24"><path d="M12 5.5v8M12 18v.1"/></symbol>
  <symbol id="icon-bad" viewBox="0 0 24 24"><path d="m7 7 10 10M17 7 7 17"/></symbol>
  <symbol id="icon-unknown" viewBox="0 0 24 24"><path d="M6 12h.1M12 12h.1M18 12h.1"/></symbol>
  <symbol id="icon-created" viewBox="0 0 24 24"><path d="M12 6v12M6 12h12"/></symbol>
  <symbol id="icon-changed" viewBox="0 0 24 24"><path d="m5 19 1-4.5L16 4.5 19.5 8l-10 10z"/></symbol>
  <symbol id="icon-moved" viewBox="0 0 24 24"><path d="M5 12h14M14 7l5 5-5 5"/></symbol>
  <symbol id="icon-removed" viewBox="0 0 24 24"><path d="M6 12h12"/></symbol>
  <symbol id="icon-file" viewBox="0 0 24 24"><path d="M14 3H6v18h13V8zM14 3v5h5"/></symbol>
  <symbol id="icon-directory" viewBox="0 0 24 24"><path d="M3 5h6l2.5 3H21v11H3z"/></symbol>
  <symbol id="icon-download" viewBox="0 0 24 24"><path d="M12 4v11M7.5 11l4.5 4.5 4.5-4.5M5 20h14"/></symbol>
  <symbol id="icon-copy" viewBox="0 0 24 24"><path d="M9 9h11v11H9zM5 15H4V4h11v1"/></symbol>
  <symbol id="icon-lock" viewBox="0 0 24 24"><path d="M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3"/></symbol>
</svg>

<header>
  <span class="brand"><img src="/page.svg" alt="" width="24" height="24">Lockstep</span>
  <span id="place"></span>
</header>

<main>
  <section id="verdict" class="card" data-tone="unknown">
    <div class="judgement">
      <span id="mark"></span>
      <div role="status">
        <h1 id="headline">Connecting</h1>
        <p id="detail"><noscript>This page needs JavaScript.</noscript></p>
      </div>
      <a id="to-attention" class="badge" data-tone="warn" href="#attention-section" hidden>Needs a person ↓</a>
    </div>
    <dl id="figures"></dl>
  </section>

  <section id="nodes-section" aria-labelledby="nodes-title" hidden>
    <div class="title"><h2 id="nodes-title">Nodes</h2><p id="node-notes"></p></div>
    <ul id="nodes"></ul>
  </section>

  <section id="attention-section" aria-labelledby="attention-title" hidden>
    <div class="title">
      <h2 id="attention-title">Needs a person</h2>
      <p>Run commands at the top of the directory</p>
    </div>
    <ul id="attention" class="card rows"></ul>
  </section>

  <section id="transfers-section" aria-labelledby="transfers-title" hidden>
    <div class="title"><h2 id="transfers-title">Transfers</h2></div>
    <ul id="transfers" class="card rows"></ul>
  </section>

  <section id="locks-section" aria-labelledby="locks-title" hidden>
    <div class="title"><h2 id="locks-title">Locks</h2></div>
    <ul id="locks" class="card rows"></ul>
  </section>

  <section id="locked" class="card" aria-labelledby="locked-title" hidden>
    <svg class="icon" aria-hidden="true"><use href="#icon-lock"/></svg>
    <div>
      <h2 id="locked-title">Changes and files are locked</h2>
      <p>Run this command in the directory, and open the address that it prints.</p>
      <p id="refusal"></p>
    </div>
    <div id="unlock"></div>
  </section>

  <div id="history" hidden>
    <section aria-labelledby="changes-title">
      <div class="title"><h2 id="changes-title">Changes</h2><p id="live"></p></div>
      <div class="card pane"><ol id="changes" class="scrolls" aria-labelledby="changes-title"></ol></div>
    </section>
    <section aria-labelledby="files-title">
      <div class="title"><h2 id="files-title">Files</h2><p id="moment"></p></div>
      <div id="browser" class="card pane">
        <div class="travel">
          <input id="index" type="range" aria-label="Show the directory at this index">
          <input id="time" type="datetime-local" step="1" aria-label="Show the directory at this time">
          <button id="now" type="button">Now</button>
        </div>
        <nav id="crumbs" aria-label="Path" tabindex="-1"></nav>
        <ul id="files" class="scrolls" aria-labelledby="files-title"></ul>
        <div id="restore"></div>
      </div>
    </section>
  </div>
</main>
<dialog id="question" class="card" aria-labelledby="question-title" aria-describedby="subject effect">
  <h2 id="question-title"></h2>
  <p id="subject"></p>
  <ul id="versions" class="card rows"></ul>
  <p id="effect"></p>
  <div id="outcome" role="status"></div>
  <div id="choices"></div>
</dialog>
<p id="toast" role="status"></p>
</body>
</html>
)asset"};

}  // namespace lockstep::detail::page
