// Converts an uploaded image into a status page logo.
const MAX_FILE_BYTES = 20 * 1024 * 1024;
/** The API accepts logos of up to 64 KiB. This is that size after Base64 encoding. */
const MAX_DATA_URL_LENGTH = 87_380;
/** The logo's display size on a status page, in CSS pixels. */
const LOGO_SIZE_PX = { width: 200, height: 44 };
const PIXEL_RATIOS = [3, 2, 1];

export const LOGO_MIME_TYPES = "image/png,image/jpeg,image/gif,image/webp,image/svg+xml";

const readAsDataUrl = (file: File): Promise<string> =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

function resizeToDataUrl(image: HTMLImageElement, pixelRatio: number): string {
  const scale =
    pixelRatio * Math.min(LOGO_SIZE_PX.width / image.width, LOGO_SIZE_PX.height / image.height);
  const canvas = Object.assign(document.createElement("canvas"), {
    width: Math.ceil(image.width * scale),
    height: Math.ceil(image.height * scale),
  });
  const context = canvas.getContext("2d");
  if (context) context.imageSmoothingQuality = "high";
  context?.drawImage(image, 0, 0, canvas.width, canvas.height);
  return canvas.toDataURL("image/png");
}

/** Returns the image as a `data:` URL, scaled down if it exceeds the size limit. */
export async function readLogo(file: File): Promise<string> {
  if (file.size > MAX_FILE_BYTES) {
    throw new Error(`${file.name} is larger than ${MAX_FILE_BYTES / 1024 / 1024} MiB.`);
  }

  const image = Object.assign(new Image(), { src: await readAsDataUrl(file) });
  await image.decode().catch(() => Promise.reject(new Error(`${file.name} is not an image.`)));
  if (image.src.length <= MAX_DATA_URL_LENGTH && LOGO_MIME_TYPES.split(",").includes(file.type)) {
    return image.src;
  }

  return (
    PIXEL_RATIOS.map((pixelRatio) => resizeToDataUrl(image, pixelRatio)).find(
      (url) => url.length <= MAX_DATA_URL_LENGTH,
    ) ?? image.src
  );
}
