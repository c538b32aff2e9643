import { defineConfig } from "vite";
import { manualPlugin } from "./src/manual/plugin.ts";

// `npx vite` shows changes at once, beside a control plane that runs on its usual port.
export default defineConfig({
  // The control plane adds the path of its public_url.
  base: "./",
  plugins: [manualPlugin()],
  build: { target: "es2023", assetsInlineLimit: 0, reportCompressedSize: false, chunkSizeWarningLimit: 1000, modulePreload: { polyfill: false } },
  server: { fs: { allow: [".", "../../docs"] }, proxy: { "/api": "http://127.0.0.1:4000" } },
});
