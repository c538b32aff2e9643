// Turns a chosen file into a logo that the API takes.
const MAX_FILE_BYTES = 20 * 1024 * 1024;
/** 64 KiB in Base64. */
const MAX_URL_LENGTH = 87_380;
/** The size at which a status page shows it. */
const BOX = { width: 200, height: 44 };
const PIXEL_RATIOS = [3, 2, 1];

export const LOGO_TYPES = "image/png,image/jpeg,image/gif,image/webp,image/svg+xml";

const dataUrl = (file: File): Promise<string> =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

function shrunk(image: HTMLImageElement, ratio: number): string {
  const scale = ratio * Math.min(BOX.width / image.width, BOX.height / image.height);
  const canvas = Object.assign(document.createElement("canvas"), {
    width: Math.ceil(image.width * scale),
    height: Math.ceil(image.height * scale),
  });
  const context = canvas.getContext("2d");
  if (context) context.imageSmoothingQuality = "high";
  context?.drawImage(image, 0, 0, canvas.width, canvas.height);
  return canvas.toDataURL("image/png");
}

/** A `data:` URL. An image that is too large is shrunk. */
export async function readLogo(file: File): Promise<string> {
  if (file.size > MAX_FILE_BYTES)
    throw new Error(`${file.name} is larger than ${MAX_FILE_BYTES / 1024 / 1024} MiB.`);
  const image = Object.assign(new Image(), { src: await dataUrl(file) });
  await image.decode().catch(() => Promise.reject(new Error(`${file.name} is not an image.`)));
  if (image.src.length <= MAX_URL_LENGTH && LOGO_TYPES.split(",").includes(file.type))
    return image.src;
  return (
    PIXEL_RATIOS.map((ratio) => shrunk(image, ratio)).find((url) => url.length <= MAX_URL_LENGTH) ??
    image.src
  );
}
