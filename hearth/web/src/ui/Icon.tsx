// Line icons on a grid of 24, drawn for Hearth.
import type { JSX } from "solid-js";

const PATHS = {
  hash: "M5 9h15M4 15h15M10 4 8 20M16 4l-2 16",
  volume: "M11 5 6.5 9H3v6h3.5L11 19zM15 9.5a3.5 3.5 0 0 1 0 5M17.8 6.5a8 8 0 0 1 0 11",
  megaphone: "M4 10v4l11 4V6zM15 9.5a3 3 0 0 1 0 5M7 15.5 8.5 20",
  thread: "M5 4h14v8.5H9.5L5 16zM9 16.5h6.5L20 20V15",
  rules: "M5 3.5h14v17H5zM9 9.5l2 2 4-4M9 16h6",
  forum: "M4 4.5h16v15H4zM4 12h16M7.5 8.3h6M7.5 15.8h9",
  picture: "M3.5 5h17v14h-17zM4 16.5l5-5 4.5 4.5 2.5-2.5 4 4M15.5 9.2v.01",
  archive: "M3.5 5h17v4h-17zM5 9v10.5h14V9M10 13h4",
  sort: "M4 7h16M7 12h10M10 17h4",
  folder: "M3 6.5h6l2 2.5h10v9.5H3z",
  code: "m8 7-5 5 5 5M16 7l5 5-5 5M13.5 5l-3 14",
  back: "M11 6l-6 6 6 6M5.5 12H19",
  chevron: "m7 10 5 5 5-5",
  plus: "M12 5v14M5 12h14",
  close: "m6 6 12 12M18 6 6 18",
  gear: "M12 15.2a3.2 3.2 0 1 0 0-6.4 3.2 3.2 0 0 0 0 6.4zM12 3v2.4M12 18.6V21M3 12h2.4M18.6 12H21M5.6 5.6l1.7 1.7M16.7 16.7l1.7 1.7M18.4 5.6l-1.7 1.7M7.3 16.7l-1.7 1.7",
  people: "M9 11.5a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM2.5 20c.4-3.6 3-5.5 6.5-5.5s6.1 1.9 6.5 5.5M16 5.2a3.2 3.2 0 0 1 0 6M18 14.9c2 .8 3.2 2.5 3.5 5.1",
  bot: "M5 9h14v10H5zM12 9V5.5M12 4.5v.01M9.5 13v1.5M14.5 13v1.5M2.5 13v2.5M21.5 13v2.5",
  bookmark: "M6.5 4h11v16.5L12 16l-5.5 4.5z",
  pin: "M9 4h6l-1 6 3.5 3.5h-11L10 10zM12 13.5V21",
  search: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13zM15.5 15.5 20 20",
  globe: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18z",
  calendar: "M4 6.5h16V20H4zM4 11h16M8.5 4v4M15.5 4v4",
  place: "M12 21c-4.3-4.2-6.5-7.8-6.5-11a6.5 6.5 0 0 1 13 0c0 3.2-2.2 6.8-6.5 11zM12 8a2 2 0 1 0 0 4 2 2 0 0 0 0-4z",
  compass: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM15.8 8.2 13.8 13.8 8.2 15.8 10.2 10.2z",
  bolt: "M13 3 5 13.5h6.5L11 21l8-10.5h-6.5z",
  reply: "M10 6 4 12l6 6M4.5 12H14c3.5 0 6 2 6 6",
  forward: "m14 6 6 6-6 6M19.5 12H10c-3.5 0-6 2-6 6",
  poll: "M5 4v16M5 7h9M5 12h15M5 17h5",
  note: "M9 17.5V6l10-2v11.5M9 17.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0zM19 15.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0z",
  pencil: "m5 19 .8-4L16 4.8 19.2 8 9 18.2zM13.8 7l3.2 3.2",
  trash: "M4 7h16M9.5 7V4.5h5V7M6 7l1 13h10l1-13M10 11v5M14 11v5",
  smile: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM8 14.2c1 1.5 2.3 2.2 4 2.2s3-.7 4-2.2M9 9.5v.5M15 9.5v.5",
  gif: "M4 5h16a2 2 0 0 1 2 2v10a2 2 0 0 1-2 2H4a2 2 0 0 1-2-2V7a2 2 0 0 1 2-2zM9 9.3H7.5a2 2 0 0 0-2 2v1.4a2 2 0 0 0 2 2H9v-2.2M12.2 9.3v5.4M15.4 14.7V9.3h3.2M15.4 12.3H18",
  star: "M12 3.5l2.6 5.5 6 .8-4.4 4.1 1.1 6L12 17l-5.3 2.9 1.1-6-4.4-4.1 6-.8z",
  leaf: "M6.5 17.5C3 10 9 4 20 4c0 11-6 17-13.5 13.5zM4 20 14 10",
  cup: "M4 9h13v6a5 5 0 0 1-5 5H9a5 5 0 0 1-5-5zM17 10.5h1.5a2.5 2.5 0 0 1 0 5H17M8 3.5V6M13 3.5V6",
  ball: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM3 12h18M12 3v18M5.7 5.7c3.5 3.5 3.5 9.1 0 12.6M18.3 5.7c-3.5 3.5-3.5 9.1 0 12.6",
  car: "M3.5 11h17v6.5h-17zM5 11l2-6h10l2 6M6 17.5V20M18 17.5V20M7 14.2h1M16 14.2h1",
  bulb: "M9 17v-2.3a6.2 6.2 0 1 1 6 0V17zM10 20.5h4",
  heart: "M12 20l-7.3-7.5A4.8 4.8 0 0 1 12 6.5a4.8 4.8 0 0 1 7.3 6z",
  flag: "M5 21V4h14l-3 4.5 3 4.5H5",
  sticker: "M6 4h12a2 2 0 0 1 2 2v8l-6 6H6a2 2 0 0 1-2-2V6a2 2 0 0 1 2-2zM20 14h-4a2 2 0 0 0-2 2v4M8.5 13c.9 1.2 2 1.8 3.5 1.8M9 8.8v.5M14.5 8.8v.5",
  react: "M19.8 10A9 9 0 1 1 14 3.2M8 14.2c1 1.5 2.3 2.2 4 2.2s3-.7 4-2.2M9 9.5v.5M15 9.5v.5M19 3v5M16.5 5.5h5",
  menu: "M4 7h16M4 12h16M4 17h16",
  dots: "M5.5 12h.01M12 12h.01M18.5 12h.01",
  send: "M4.5 12 4 4.5 20.5 12 4 19.5zM4.5 12H11",
  bell: "M6 16.5V11a6 6 0 1 1 12 0v5.5l1.5 1.5h-15zM10 20.5h4",
  bellOff: "M8 6.5a6 6 0 0 1 10 4.5v4M18 18H4.5L6 16.5V11M10 20.5h4M4 4l16 16",
  at: "M12 15.5a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM15.5 8.5v5.3c0 1.7 1 2.7 2.5 2.7s3-1.7 3-4.5a9 9 0 1 0-3.8 7.4",
  home: "M4 11.5 12 4l8 7.5M6 10v10h12V10M10 20v-5h4v5",
  logout: "M14 4.5H5v15h9M10.5 12H21M17.5 8.5 21 12l-3.5 3.5",
  copy: "M9 9h11v11H9zM15 9V4H4v11h5",
  link: "M10 14a4 4 0 0 0 6 .4l3-3a4 4 0 0 0-5.7-5.7L12 7M14 10a4 4 0 0 0-6-.4l-3 3a4 4 0 0 0 5.7 5.7L12 17",
  check: "m4.5 12.5 5 5 10-11",
  slash: "M15.5 5.5l-7 13",
  up: "M12 19V5M5.5 11.5 12 5l6.5 6.5",
  down: "M12 5v14M5.5 12.5 12 19l6.5-6.5",
  crown: "m4 17-1-9 5 4 4-7 4 7 5-4-1 9zM4.5 20h15",
  shield: "M12 3.5 5 6v5.5c0 4.5 3 7.5 7 9 4-1.5 7-4.5 7-9V6z",
  key: "M8 17a4 4 0 1 1 3.7-5.5H21v3.5h-2.5v2.5H15V15h-3.3A4 4 0 0 1 8 17z",
  lock: "M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3",
  mail: "M3.5 6h17v12h-17zM4 6.5l8 7 8-7",
  clock: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM12 7.5V12l3 2",
  warning: "M12 4 2.5 20h19zM12 10v4.5M12 17.2v.3",
  clip: "m19.5 11.5-7.8 7.8a5 5 0 0 1-7-7L13 4a3.4 3.4 0 0 1 4.8 4.8l-8.2 8.2a1.7 1.7 0 0 1-2.4-2.4l7.4-7.4",
  eye: "M2.5 12c2-4 5.5-6.5 9.5-6.5s7.5 2.5 9.5 6.5c-2 4-5.5 6.5-9.5 6.5S4.5 16 2.5 12zM12 15a3 3 0 1 0 0-6 3 3 0 0 0 0 6z",
  user: "M12 12a4 4 0 1 0 0-8 4 4 0 0 0 0 8zM4.5 20.5c.5-4 3.5-6 7.5-6s7 2 7.5 6",
  download: "M12 4v11M7 10.5 12 15.5l5-5M5 19.5h14",
  zoomIn: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13zM15.5 15.5 20 20M10.5 7.8v5.4M7.8 10.5h5.4",
  zoomOut: "M10.5 17a6.5 6.5 0 1 0 0-13 6.5 6.5 0 0 0 0 13zM15.5 15.5 20 20M7.8 10.5h5.4",
  ban: "M12 21a9 9 0 1 0 0-18 9 9 0 0 0 0 18zM5.7 5.7l12.6 12.6",
  share: "M8.5 9.5h-3v11h13v-11h-3M12 15V3.5M8.5 7 12 3.5 15.5 7",
  mobile: "M7 3h10v18H7zM11 18h2",
  device: "M3.5 5h17v11h-17zM9 20h6M12 16v4",
  mic: "M12 15a3.5 3.5 0 0 0 3.5-3.5v-5a3.5 3.5 0 0 0-7 0v5A3.5 3.5 0 0 0 12 15zM5.5 11.5a6.5 6.5 0 0 0 13 0M12 18v3M9 21h6",
  fullScreen: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  exitFullScreen: "M9 4v5H4M20 9h-5V4M15 20v-5h5M4 15h5v5",
  move: "M12 3v18M3 12h18M9.5 5.5 12 3l2.5 2.5M9.5 18.5 12 21l2.5-2.5M5.5 9.5 3 12l2.5 2.5M18.5 9.5 21 12l-2.5 2.5",
  volumeOff: "M11 5 6.5 9H3v6h3.5L11 19zM15.5 9.5l5 5M20.5 9.5l-5 5",
  popOut: "M20.5 11V5h-17v13H10M13 13.5h8V20h-8z",
  play: "M8 5.2v13.6L18.8 12z",
  pause: "M8.5 5.5v13M15.5 5.5v13",
  stop: "M6.5 6.5h11v11h-11z",
  micOff: "M15.5 9.5v-3a3.5 3.5 0 0 0-6.7-1.4M8.5 9v2.5a3.5 3.5 0 0 0 5.3 3M5.5 11.5a6.5 6.5 0 0 0 10.6 5M18.5 11.5a6.5 6.5 0 0 1-.6 2.7M12 18v3M9 21h6M4 4l16 16",
  ears: "M4 17v-4.5a8 8 0 0 1 16 0V17M4 15h3.5v5.5H6a2 2 0 0 1-2-2zM20 15h-3.5v5.5H18a2 2 0 0 0 2-2z",
  earsOff: "M4 17v-4.5a8 8 0 0 1 1.7-4.9M8.4 5.4A8 8 0 0 1 20 12.5V16M4 15h3.5v5.5H6a2 2 0 0 1-2-2zM16.5 17v3.5H18c.6 0 1.1-.3 1.5-.7M4 4l16 16",
  camera: "M3 7h12v10H3zM15 11l6-3.5v9L15 13",
  cameraOff: "M7 7H3v10h12v-2M11 7h4v4l6-3.5v9M4 4l16 16",
  screen: "M3.5 5h17v11.5h-17zM8 20h8M12 13.5V8.5M9.5 10.7 12 8.2l2.5 2.5",
  phone: "M6.5 3.5 9.5 4l1 4-2 1.5c1 2.5 2.5 4 5 5l1.5-2 4 1 .5 3c-.3 1.8-1.7 3-3.5 3C9.5 19 4.5 13.5 4 7c0-1.8 1-3.2 2.5-3.5z",
  stage: "M12 13a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM7.5 20c.3-3 2-4.5 4.5-4.5s4.2 1.5 4.5 4.5M6.5 14.5a7 7 0 1 1 11 0M4 17a10.5 10.5 0 1 1 16 0",
  hand: "M8 12V6a1.5 1.5 0 0 1 3 0v5-7a1.5 1.5 0 0 1 3 0v7-5.5a1.5 1.5 0 0 1 3 0V14c0 4-2.2 6.5-5.5 6.5-2.8 0-4.3-1.3-5.5-3.5l-2.3-4a1.5 1.5 0 0 1 2.5-1.6z",
  hangUp: "M3.5 14.5c0-5.7 17-5.7 17 0l-.5 2.2-4-.9-.5-2.6c-2.2-.8-4.8-.8-7 0L8 15.8l-4 .9z",
  chat: "M4 5h16v11.5H11L6.5 20v-3.5H4z",
  signal: "M5 19v-3M10 19v-7M15 19V8M20 19V4",
  keyboard: "M3 6.5h18v11H3zM6.5 10h.01M10 10h.01M13.5 10h.01M17 10h.01M8 14h8",
  palette: "M12 21a9 9 0 1 1 9-9c0 2.5-2 4-4 4h-2.2a1.8 1.8 0 0 0-1.3 3c.7.8.2 2-1.5 2zM7.5 12v.01M10 8v.01M15 8v.01",
} as const;

export type IconName = keyof typeof PATHS;

/** Return the icon of a device by the name of its system. */
export const deviceIcon = (system: string): IconName => (/android|ios|iphone|ipad/i.test(system) ? "mobile" : "device");

/** An icon, hidden from screen readers. The element around it has the name. */
export function Icon(props: { name: IconName; size?: number; class?: string }): JSX.Element {
  return (
    <svg
      class={props.class}
      width={props.size ?? 20}
      height={props.size ?? 20}
      viewBox="0 0 24 24"
      fill="none"
      stroke="currentColor"
      stroke-width={props.name === "dots" ? 3 : 1.8}
      stroke-linecap="round"
      stroke-linejoin="round"
      aria-hidden="true"
    >
      <path d={PATHS[props.name]} />
    </svg>
  );
}

/** Hearth's logo. */
export function Flame(props: { size?: number; class?: string }): JSX.Element {
  return (
    <svg class={props.class} width={props.size ?? 28} height={props.size ?? 28} viewBox="0 0 32 32" aria-hidden="true">
      <path
        fill="var(--ember)"
        d="M17 2.5c1.1 5.3 8.5 8.6 8.5 16.3a9.5 9.5 0 0 1-19 0c0-4.2 2.5-6.2 3.8-9.7 1.5 1.2 2.5 2.7 2.7 4.7C15.7 11.5 17.6 7.6 17 2.5z"
      />
      <path
        fill="light-dark(#fffdf9, #ffe3bd)"
        d="M16.6 16.5c.6 2.7 3.9 3.8 3.9 7.1a4.5 4.5 0 0 1-9 0c0-2 1.1-2.9 1.8-4.5.8.6 1.2 1.3 1.3 2.3 1.2-1.1 1.9-2.9 2-4.9z"
      />
    </svg>
  );
}
