// The number of unread mentions in the favicon and on the installed app.
import { serverIcon } from "../../store/shell/identity.ts";

const SIZE = 64;
const ICON = "/flame.svg";

const icons: Record<string, Promise<HTMLImageElement>> = {};

function loadIcon(url: string): Promise<HTMLImageElement> {
  return new Promise((done, failed) => {
    const image = new Image(SIZE, SIZE);
    image.onload = () => done(image);
    image.onerror = (error) => {
      delete icons[url];
      failed(error);
    };
    image.src = url;
  });
}

/** Return the favicon with a number in its corner. */
async function drawn(plain: string, count: number): Promise<string> {
  const canvas = document.createElement("canvas");
  canvas.width = canvas.height = SIZE;
  const pen = canvas.getContext("2d");
  if (!pen) return plain;
  pen.drawImage(await (icons[plain] ??= loadIcon(plain)), 0, 0, SIZE, SIZE);
  const radius = 20;
  const at = SIZE - radius;
  // A gap around the circle keeps it apart from the flame.
  pen.globalCompositeOperation = "destination-out";
  pen.beginPath();
  pen.arc(at, at, radius + 4, 0, 2 * Math.PI);
  pen.fill();
  pen.globalCompositeOperation = "source-over";
  pen.fillStyle = "#c62a20";
  pen.beginPath();
  pen.arc(at, at, radius, 0, 2 * Math.PI);
  pen.fill();
  const text = count > 9 ? "9+" : String(count);
  pen.fillStyle = "#fff";
  pen.font = `700 ${text.length > 1 ? 24 : 30}px system-ui, sans-serif`;
  pen.textAlign = "center";
  pen.textBaseline = "middle";
  pen.fillText(text, at, at + 2);
  return canvas.toDataURL();
}

let wanted = 0;

/** Show the number of unread mentions; 0 removes it. */
export async function showCount(count: number): Promise<void> {
  wanted = count;
  if ("setAppBadge" in navigator) void (count ? navigator.setAppBadge(count) : navigator.clearAppBadge()).catch(() => {});
  const icon = document.querySelector<HTMLLinkElement>('link[rel="icon"]');
  const plain = serverIcon("/favicon.ico") ?? ICON;
  const url = count ? await drawn(plain, count).catch(() => plain) : plain;
  if (icon && wanted === count && icon.getAttribute("href") !== url) {
    icon.type = url !== ICON ? "image/png" : "image/svg+xml";
    icon.href = url;
  }
}
