//! Tests that the console's files are served with the right content types and comply with the
//! content security policy. If the console isn't built, the page must explain how to build it.

use hyperverge_test_fixtures::app::TestApp;

#[tokio::test]
async fn console_page_and_assets_are_served() {
    let app = TestApp::new().await.with_console(hyperverge_control_plane::app::CONSOLE_FILES);
    assert_eq!(app.get("/", "").await.assert_status(303).headers["location"], "/ui/");
    for path in ["/ui/", "/ui/monitors/new"] {
        let page = app.get(path, "").await.assert_status(200);
        assert_eq!(page.headers["content-type"], "text/html; charset=utf-8");
        let policy = page.headers["content-security-policy"].to_str().unwrap();
        assert!(policy.contains("script-src 'self'") && policy.contains("font-src 'self'"));
        for forbidden in ["<style", "style=", "javascript:", " onclick", "http://", "https://"] {
            assert!(!page.text.contains(forbidden), "{forbidden}");
        }

        let files: Vec<&str> =
            page.text.split('"').filter(|part| part.starts_with("/assets/")).collect();
        assert!(!files.is_empty() || page.text.contains("make console"), "{}", page.text);
        for file in files {
            let response = app.get(file, "").await.assert_status(200);
            assert!(response.headers["cache-control"].to_str().unwrap().contains("immutable"));
        }
    }

    app.get("/assets/main.rs", "").await.assert_status(404);
    app.get("/assets/..%2findex.html", "").await.assert_status(404);
}
